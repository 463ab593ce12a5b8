package nemesis

import "fmt"

// persistence is how all nodes of a cluster keep their data on disk.
type persistence string

const (
	rdb      persistence = "rdb"
	everysec persistence = "everysec"
	always   persistence = "always"
)

// settings decide which losses docs/durability.md allows.
type settings struct {
	sync        bool // sync-writes always
	persistence persistence
}

// settingsOf returns the settings of a seed. Six successive seeds have all combinations.
func settingsOf(seed uint64) settings {
	return settings{sync: seed%2 == 1, persistence: []persistence{rdb, everysec, always}[seed%3]}
}

func (s settings) mode() string {
	if s.sync {
		return "sync"
	}
	return "async"
}

func (s settings) String() string { return fmt.Sprintf("%s-%s", s.mode(), s.persistence) }

// args returns the command line of a node. Small collections leave their packed form early, so that
// both forms are copied and saved.
func (s settings) args() []string {
	args := []string{
		"--cluster-enabled", "yes", "--cluster-databases", fmt.Sprint(databases), "--enable-debug-command", "yes",
		"--maxmemory-policy", "volatile-lru", "--hash-max-listpack-entries", "8", "--zset-max-listpack-entries", "8",
		"--set-max-intset-entries", "8", "--list-max-listpack-size", "8", "--stream-node-max-entries", "8",
	}
	if s.persistence != rdb {
		args = append(args, "--save", "", "--appendonly", "yes", "--appendfsync", string(s.persistence))
	}
	return args
}
