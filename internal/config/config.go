package config

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Config has the settings of one node. The fields may be read at any time, without a lock.
// docs/configuration.md explains each directive. Names end in their unit.
type Config struct {
	Bind                List
	Port                Int
	HTTPPort            Int // 0: none
	ProtectedMode       Bool
	UnixSocket          Text
	UnixSocketPerm      Int // a file mode; 0: leave it
	UnixSocketGroup     Text
	TimeoutSeconds      Int
	TCPKeepaliveSeconds Int
	MaxClients          Int
	ClientMemory        Int // bytes, or minus a percentage of maxmemory; 0: no limit
	BatchDelayMicros    Int
	IOThreads           Int
	OutputLimits        Limits
	QueryBufferBytes    Int
	MaxBulkBytes        Int

	Dir                    Text
	Databases              Int
	LogLevel               Text // debug, verbose, notice, warning, nothing
	LogFormat              Text // text, json
	LogFile                Text
	PidFile                Text
	ShutdownTimeoutSeconds Int
	BusyAfterMillis        Int // busy-reply-threshold
	Daemonize              Bool
	Supervised             Text // upstart, systemd, auto, no
	OnSigint, OnSigterm    ShutdownOptions

	TLS TLS

	SlowLogMicros      Int // negative: off
	SlowLogLen         Int
	LargeRequestBytes  Int // negative: off
	LargeRequestLen    Int
	LargeReplyBytes    Int // negative: off
	LargeReplyLen      Int
	LatencyEventMillis Int // 0: off
	LatencyTracking    Bool
	LatencyPercentiles List

	ACLFile          Text
	ACLScope         Text // cluster, node
	ACLPubSubDefault Text // allchannels, resetchannels
	ACLLogMaxLen     Int
	RequirePass      Text
	EnableDebug      Text // no, yes, local

	ClusterEnabled           Bool
	ClusterDatabases         Int
	ClusterNodeTimeoutMillis Int
	ClusterPort              Int
	ClusterDir               Text
	BusSecret                Text
	InsecureBus              Bool
	AvailabilityZone         Text
	ClusterSeeds             List // host:port as clients use them
	MoveRateBytes            Int  // a second
	AnnounceIP               Text
	AnnouncePort             Int
	AnnounceTLSPort          Int
	AnnounceBusPort          Int
	AnnounceHostname         Text
	AnnounceClientIPv4       Text
	AnnounceClientIPv6       Text
	AnnounceClientPort       Int
	AnnounceClientTLSPort    Int
	EndpointType             Text // ip, hostname, unknown-endpoint
	ReplicaValidityFactor    Int
	ReplicaNoFailover        Bool
	RequireFullCoverage      Bool
	AllowReadsWhenDown       Bool
	AllowPubSubShardWhenDown Bool
	SlotStats                Bool
	// NotifyEvents are the letters of notify-keyspace-events as they were given.
	NotifyEvents Text
	// TrackingMaxKeys is how many keys that clients have read are remembered, 0: any number.
	TrackingMaxKeys Int

	ReplicaOf             List // host and port, or nothing
	MasterAuth            Text
	MasterUser            Text
	ServeStaleData        Bool
	ReplicaReadOnly       Bool
	ReplicaAnnounced      Bool
	ReplicaPriority       Int
	ReplicaAnnounceIP     Text
	ReplicaAnnouncePort   Int
	ReplBacklogBytes      Int
	ReplBacklogTTLSeconds Int
	SyncDelaySeconds      Int
	SyncMaxReplicas       Int
	ReplTimeoutSeconds    Int
	ReplPingSeconds       Int
	MinReplicas           Int
	MinReplicasLagSeconds Int

	MaxMemoryBytes     Int
	MaxMemoryPolicy    Text // Redis' names
	MaxMemorySamples   Int
	EvictionTenacity   Int
	ActiveExpireEffort Int
	LFULogFactor       Int
	LFUDecayMinutes    Int
	LazyEviction       Bool
	LazyExpire         Bool
	LazyUserFlush      Bool
	ActiveDefrag       Bool
	DefragIgnoreBytes  Int
	DefragLowerPercent Int
	DefragUpperPercent Int
	DefragCycleMin     Int // percent of a core
	DefragCycleMax     Int
	DefragScanFields   Int

	Save               SavePoints
	StopWrites         Bool // stop-writes-on-bgsave-error
	DBFileName         Text
	RDBVersion         Text // auto, or a number
	RDBCompression     Bool
	RDBChecksum        Bool
	RDBIncrementalSync Bool
	RDBKeyDelayMicros  Int // pause after each key that is saved
	KeyLoadDelayMicros Int // pause after each key that is loaded

	AppendOnly         Bool
	AppendFilename     Text
	AppendDirname      Text
	AppendFsync        Text // always, everysec, no
	NoFsyncOnRewrite   Bool
	AOFRewritePercent  Int
	AOFRewriteMinBytes Int
	AOFLoadTruncated   Bool
	AOFTimestamps      Bool
	AOFPreamble        Bool
	AOFIncrementalSync Bool
	AOFKeepHistory     Bool // aof-disable-auto-gc

	HashMaxListpackEntries    Int
	HashMaxListpackValueBytes Int
	ListMaxListpackSize       Int // elements, or -1 to -5 for 4 to 64 KiB
	SetMaxIntsetEntries       Int
	SetMaxListpackEntries     Int
	SetMaxListpackValueBytes  Int
	ZSetMaxListpackEntries    Int
	ZSetMaxListpackValueBytes Int
	HLLSparseMaxBytes         Int
	StreamNodeMaxBytes        Int
	StreamNodeMaxEntries      Int

	file     string // absolute path of the file it was read from, "" without one
	startDir string // working directory at that time
	notices  []Notice
	users    []UserLine
	renames  []Rename

	currentUsers func() [][]string // see OnRewriteUsers

	table  []*directive
	byName map[string]*directive // names and aliases

	mu     sync.Mutex // held while several values are read or changed together
	fileMu sync.Mutex // held while the file is rewritten; taken before mu
}

// New returns the default settings.
func New() *Config {
	c := &Config{byName: make(map[string]*directive)}
	for _, s := range c.sections() {
		for _, d := range s.directives {
			d.section = s.title
			c.table = append(c.table, d)
			for _, name := range []string{d.name, d.alias, d.old} {
				if c.byName[name] != nil {
					panic("config: two directives are called " + name) // a mistake in the table, which every test finds
				}
				if name != "" {
					c.byName[name] = d
				}
			}
			if !d.shown() {
				continue
			}
			if err := d.setDefault(); err != nil {
				panic(fmt.Sprintf("config: default of %s: %v", d.name, err)) // a mistake in the table, which every test finds
			}
		}
	}
	return c
}

type section struct {
	title      string
	directives []*directive
}

func (c *Config) sections() []section {
	return []section{
		{"Network", c.networkDirectives()},
		{"General", c.generalDirectives()},
		{"Security", c.securityDirectives()},
		{"Cluster", c.clusterDirectives()},
		{"Replication", c.replicationDirectives()},
		{"Memory", c.memoryDirectives()},
		{"Persistence", c.persistenceDirectives()},
		{"Observability", c.observabilityDirectives()},
		{"Of old versions", oldDirectives()},
	}
}

func (d *directive) defaultArgs() ([]string, error) {
	if !takesSeveral(d.value) && !strings.HasPrefix(d.def, `"`) {
		return []string{d.def}, nil
	}
	args, err := SplitWords(d.def)
	if len(args) == 0 {
		args = []string{""}
	}
	return args, err
}

func (d *directive) setDefault() error {
	args, err := d.defaultArgs()
	if err != nil {
		return err
	}
	return d.value.set(args)
}

// Notice names a line that was accepted but has no effect.
type Notice struct {
	Where string // file:line, or "command line"
	Line  string // directive and value
	Why   string
}

// Notices returns the lines that Load has accepted although the node does not follow them. None
// of them is about data or safety. The operator must be told.
func (c *Config) Notices() []Notice { return c.notices }

// Renames returns the rename-command lines in their order.
func (c *Config) Renames() []Rename { return c.renames }

// File returns the absolute path of the configuration file, "" if there is none.
func (c *Config) File() string { return c.file }

// IsSecret reports whether the value of a directive, under any of its names, must not be logged.
func (c *Config) IsSecret(name string) bool {
	d := c.byName[strings.ToLower(name)]
	return d != nil && d.secret
}

// OnChange registers the function that CONFIG SET calls after it has changed the directive name.
// If apply returns an error, the change is undone and the client gets the error. apply must not
// block and must not call Get, Set or Rewrite. OnChange is called before the node serves. It
// panics if the directive does not exist, has a function already, or cannot change.
func (c *Config) OnChange(name string, apply func() error) {
	d := c.byName[name]
	if d == nil || d.onSet != nil || d.effect != AtOnce && d.effect != Applied {
		panic("config: OnChange of " + name)
	}
	d.onSet = apply
}

// SetReplicaOf records the primary that REPLICAOF has set ("" for none), so that CONFIG GET shows
// it and CONFIG REWRITE keeps it.
func (c *Config) SetReplicaOf(host, port string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var list []string
	if host != "" {
		list = []string{host, port}
	}
	c.ReplicaOf.v.Store(&list)
}

// TLS are the directives that start with tls-.
type TLS struct {
	Port                                         Int
	Replication, Cluster                         Bool
	CertFile, KeyFile, KeyPass                   Text
	ClientCertFile, ClientKeyFile, ClientKeyPass Text
	CAFile, CADir                                Text
	AuthClients                                  Text // no, yes, optional
	ClientsUser                                  Text // off, CN
	Protocols, Ciphers                           Text
	SessionCaching                               Bool
	SessionSeconds                               Int
	ReloadSeconds                                Int
}

// ForgetPassword removes the value of requirepass, after the cluster has given the default user
// another password. It never blocks.
func (c *Config) ForgetPassword() { c.RequirePass.v.Store(new(string)) }

// BusOffset is the default distance from the port of clients to that of the cluster bus (Redis
// cluster specification).
const BusOffset = 10000

// BusSeeds returns the bus addresses of cluster-seeds.
func (c *Config) BusSeeds() []string {
	var out []string
	for _, addr := range c.ClusterSeeds.Get() {
		if host, text, err := net.SplitHostPort(addr); err == nil {
			if port, err := strconv.Atoi(text); err == nil { // checkSeeds accepts nothing else
				out = append(out, net.JoinHostPort(host, strconv.Itoa(port+BusOffset)))
			}
		}
	}
	return out
}

// BusPort returns the port of the cluster bus: cluster-port, or 10000 more than the port of clients
// (tls-port with tls-cluster, or without a port).
func (c *Config) BusPort() int {
	if p := c.ClusterPort.Get(); p != 0 {
		return int(p)
	}
	return c.ClientPort(c.TLS.Cluster.Get()) + BusOffset
}

// ClientPort returns the port for clients that speak TLS, or for those that do not. Where there is none
// it is the other one.
func (c *Config) ClientPort(secure bool) int {
	port, other := c.Port.Get(), c.TLS.Port.Get()
	if secure && other != 0 || port == 0 {
		return int(other)
	}
	return int(port)
}

// nearest returns the directive with the most similar name, "" if none is similar.
func (c *Config) nearest(name string) string {
	best, bestDistance := "", 1+min(3, len(name)/2)
	for _, d := range c.table {
		for _, candidate := range []string{d.name, d.alias} {
			if n := distance(name, candidate, bestDistance); candidate != "" && n < bestDistance {
				best, bestDistance = candidate, n
			}
		}
	}
	return best
}

// distance returns the number of insertions, deletions, replacements and swaps of neighbours
// that turn a into b. It returns bound if the lengths alone differ by that much.
func distance(a, b string, bound int) int {
	if len(a)-len(b) >= bound || len(b)-len(a) >= bound {
		return bound
	}
	before, row := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		earlier := before
		before, row = row, make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			row[j] = min(before[j]+1, row[j-1]+1)
			if a[i-1] == b[j-1] {
				row[j] = min(row[j], before[j-1])
			} else {
				row[j] = min(row[j], before[j-1]+1)
			}
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], earlier[j-2]+1)
			}
		}
	}
	return row[len(b)]
}

// names returns every name and alias that CONFIG GET knows, sorted.
func (c *Config) names() []string {
	var out []string
	for name, d := range c.byName {
		if d.shown() && name != d.old {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}
