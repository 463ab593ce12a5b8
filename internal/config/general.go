package config

import (
	"strconv"
	"strings"
)

func (c *Config) generalDirectives() []*directive {
	return []*directive{
		{name: "dir", value: directory(&c.Dir), def: ".", effect: AtStart,
			help: "directory for the data files, and for relative paths"},
		{name: "databases", value: integer(&c.Databases, 1, 1<<16), def: "16", effect: AtStart,
			help: "number of databases of a single server; cluster nodes have `cluster-databases`"},
		{name: "loglevel", value: enum(&c.LogLevel, "debug", "verbose", "notice", "warning", "nothing"), def: "notice", effect: Applied,
			help: "lowest level that is logged"},
		{name: "log-format", value: enum(&c.LogFormat, "text", "json", "legacy", "logfmt"), def: "text", effect: AtStart,
			help: "lines of the log as text for people, or each as a JSON object; Valkey's legacy and logfmt mean text"},
		{name: "logfile", value: text(&c.LogFile, nil), def: "", effect: AtStart,
			help: "log file; if empty, the log goes to standard output"},
		{name: "pidfile", value: text(&c.PidFile, nil), def: "", effect: AtStart,
			help: "file that holds the process id while the node runs"},
		{name: "shutdown-timeout", value: integer(&c.ShutdownTimeoutSeconds, 0, 1<<31-1), def: "10", effect: AtOnce,
			help: "seconds that a shutdown waits for replicas to catch up; 0: do not wait, and do not hand the shard over"},
		{name: "daemonize", value: boolean(&c.Daemonize), def: "no", effect: AtStart,
			help: "run in the background; the command returns when the node accepts connections. Ignored under a supervisor"},
		{name: "supervised", value: enum(&c.Supervised, "upstart", "systemd", "auto", "no"), def: "no", effect: AtStart,
			help: "notify the supervisor when the node is ready; auto: detect which one started the node"},
		{name: "shutdown-on-sigint", value: shutdownOptions(&c.OnSigint), def: "default", effect: AtOnce,
			help: "options of SHUTDOWN that SIGINT uses"},
		{name: "shutdown-on-sigterm", value: shutdownOptions(&c.OnSigterm), def: "default", effect: AtOnce,
			help: "options of SHUTDOWN that SIGTERM uses"},
		{name: "syslog-enabled", value: ignored(inertBool(), "no", "the log goes to logfile or standard output"), def: "no", effect: Inert},
		{name: "syslog-ident", value: inertText(), def: "redis", effect: Inert},
		{name: "syslog-facility", value: inertText(), def: "local0", effect: Inert},
		{name: "log-timestamp-format", value: inertEnum("legacy", "iso8601", "milliseconds"), def: "legacy", effect: Inert},
		{name: "hide-user-data-from-log", value: inertBool(), def: "yes", effect: Inert,
			help: "the log never has keys or values"},
		{name: "always-show-logo", value: inertBool(), def: "no", effect: Inert},
		{name: "set-proc-title", value: inertBool(), def: "yes", effect: Inert},
		{name: "proc-title-template", value: text(new(Text), checkTitle), def: `"{title} {listen-addr} {server-mode}"`, effect: Inert},
		{name: "locale-collate", value: inertText(), def: "", effect: Inert},
		{name: "crash-log-enabled", value: inertBool(), def: "yes", effect: Inert},
		{name: "crash-memcheck-enabled", value: inertBool(), def: "yes", effect: Inert},
		{name: "use-exit-on-panic", value: inertBool(), def: "no", effect: Inert},
		{name: "disable-thp", value: inertBool(), def: "yes", effect: Inert},
		{name: "ignore-warnings", value: inertText(), def: "", effect: Inert},
		{name: "hz", value: inertInt(0, 1<<31-1), def: "10", effect: Inert},
		{name: "dynamic-hz", value: inertBool(), def: "yes", effect: Inert},
		{name: "activerehashing", value: inertBool(), def: "yes", effect: Inert},
		{name: "io-threads", value: integer(&c.IOThreads, 1, 256), def: "1", effect: AtStart,
			help: "number of threads that serve clients; 1: half the number of cores"},
		{name: "io-batch-delay", value: integer(&c.BatchDelayMicros, 0, 1000), def: "50", effect: Applied,
			help: "microseconds that a thread with many busy clients waits to serve their requests together, which saves CPU time; 0: never"},
		{name: "io-threads-do-reads", value: inertBool(), def: "no", effect: Inert},
		{name: "io-threads-always-active", value: inertBool(), def: "no", effect: Inert},
		{name: "events-per-io-thread", value: inertInt(0, maxInt), def: "2", effect: Inert},
		{name: "prefetch-batch-max-size", value: inertInt(0, 128), def: "16", effect: Inert},
		{name: "min-io-threads-avoid-copy-reply", value: inertInt(0, 1<<31-1), def: "7", effect: Inert},
		{name: "min-string-size-avoid-copy-reply", value: inertInt(0, 1<<31-1), def: "16384", effect: Inert},
		{name: "min-string-size-avoid-copy-reply-threaded", value: inertInt(0, 1<<31-1), def: "65536", effect: Inert},
		{name: "server_cpulist", alias: "server-cpulist", value: inertText(), effect: Inert},
		{name: "bio_cpulist", alias: "bio-cpulist", value: inertText(), effect: Inert},
		{name: "aof_rewrite_cpulist", alias: "aof-rewrite-cpulist", value: inertText(), effect: Inert},
		{name: "bgsave_cpulist", alias: "bgsave-cpulist", value: inertText(), effect: Inert},
		{name: "oom-score-adj", value: ignored(inertEnum("no", "yes", "relative", "absolute"), "no", "the node does not change its OOM score"), def: "no", effect: Inert},
		{name: "oom-score-adj-values", value: inertWords(3), def: "0 200 800", effect: Inert},
		{name: "extended-redis-compatibility", value: inertBool(), def: "no", effect: Inert,
			help: "the node always reports redis 7.2.4"},
		{name: "hash-seed", value: ignored(inertText(), "", "SCAN returns keys in a different order on each node"), effect: Inert},
		{name: "lua-enable-insecure-api", alias: "lua-enable-deprecated-api", value: inertBool(), def: "no", effect: Inert},
		{name: "watchdog-period", value: inertInt(0, 1<<31-1), def: "0", effect: Inert},
		{name: "debug-context", value: inertText(), effect: Inert},
		{name: "enable-debug-assert", value: inertBool(), def: "no", effect: Inert},
		{name: "req-res-logfile", value: ignored(inertText(), "", "requests are not logged"), effect: Inert},
		{name: "include", value: refuse("one file or pattern a line"), effect: Refused,
			help: "read other files here; the name may be a pattern"},
		{name: "loadmodule", value: refuse("modules are C libraries"), effect: Refused},
		{name: "sentinel", value: refuse("a node cannot run as a sentinel; redis-sentinel can monitor it"), effect: Refused},
	}
}

func (c *Config) securityDirectives() []*directive {
	return []*directive{
		{name: "requirepass", value: text(&c.RequirePass, nil), def: "", effect: Applied, secret: true,
			help: "password for all clients; if empty, no password is needed"},
		{name: "enable-debug-command", value: enum(&c.EnableDebug, "no", "yes", "local"), def: "no", effect: AtStart,
			help: "who may use DEBUG: nobody, everybody, or connections from this machine"},
		{name: "enable-module-command", value: inertEnum("no", "yes", "local"), def: "no", effect: Inert},
		{name: "enable-protected-configs", value: inertEnum("no", "yes", "local"), def: "no", effect: Inert},
		{name: "aclfile", value: text(&c.ACLFile, nil), def: "", effect: AtStart,
			help: "file with the users, for ACL LOAD and ACL SAVE; relative to `dir`"},
		{name: "acl-scope", value: enum(&c.ACLScope, "cluster", "node"), def: "cluster", effect: AtStart,
			help: "whether a node of a cluster has the users of the cluster, or its own"},
		{name: "acl-pubsub-default", value: enum(&c.ACLPubSubDefault, "allchannels", "resetchannels"), def: "resetchannels", effect: Applied,
			help: "whether new users may use all channels, or none"},
		{name: "acllog-max-len", value: integer(&c.ACLLogMaxLen, 0, maxInt), def: "128", effect: Applied,
			help: "greatest number of entries in ACL LOG"},
		{name: "user", value: usersValue{c}, effect: InFile,
			help: "a user ([security.md](security.md#users)). CONFIG REWRITE writes these lines, unless there is an `aclfile`"},
		{name: "rename-command", value: renamesValue{&c.renames}, effect: InFile,
			help: "new name of a command for clients, or `\"\"` to remove it. Files and replicas use the original name"},
	}
}

func (c *Config) observabilityDirectives() []*directive {
	return []*directive{
		{name: "latency-tracking", value: boolean(&c.LatencyTracking), def: "yes", effect: Applied,
			help: "count how long the calls of each command take (LATENCY HISTOGRAM, INFO latencystats)"},
		{name: "latency-tracking-info-percentiles", value: words(&c.LatencyPercentiles, maxWords, checkPercentiles), def: "50 99 99.9", effect: AtOnce,
			help: "percentiles in INFO latencystats"},
		{name: "latency-monitor-threshold", value: integer(&c.LatencyEventMillis, 0, maxInt), def: "0", effect: Applied,
			help: "milliseconds from which a delay is kept for LATENCY LATEST; 0: none"},
		{name: "slowlog-log-slower-than", alias: "commandlog-execution-slower-than", value: integer(&c.SlowLogMicros, -1, maxInt), def: "10000", effect: Applied,
			help: "microseconds from which a command is in SLOWLOG GET; -1: none"},
		{name: "slowlog-max-len", alias: "commandlog-slow-execution-max-len", value: integer(&c.SlowLogLen, 0, maxInt), def: "128", effect: Applied,
			help: "number of commands that SLOWLOG keeps"},
		{name: "commandlog-request-larger-than", value: integer(&c.LargeRequestBytes, -1, maxInt), def: "1048576", effect: Applied,
			help: "bytes from which a request is in COMMANDLOG GET large-request; -1: none"},
		{name: "commandlog-large-request-max-len", value: integer(&c.LargeRequestLen, 0, maxInt), def: "128", effect: Applied,
			help: "number of large requests that COMMANDLOG keeps"},
		{name: "commandlog-reply-larger-than", value: integer(&c.LargeReplyBytes, -1, maxInt), def: "1048576", effect: Applied,
			help: "bytes from which a reply is in COMMANDLOG GET large-reply; -1: none"},
		{name: "commandlog-large-reply-max-len", value: integer(&c.LargeReplyLen, 0, maxInt), def: "128", effect: Applied,
			help: "number of large replies that COMMANDLOG keeps"},
		{name: "notify-keyspace-events", value: events(&c.NotifyEvents), effect: AtOnce,
			help: "which keyspace events are published: K for __keyspace@<db>__ channels, E for __keyevent@<db>__ channels, and the classes of events"},
		{name: "tracking-table-max-keys", value: integer(&c.TrackingMaxKeys, 0, maxInt), def: "1000000", effect: AtOnce,
			help: "keys that clients with tracking have read and are remembered; above it, random keys are forgotten and their clients told that these have changed; 0: no limit"},
		{name: "busy-reply-threshold", alias: "lua-time-limit", value: integer(&c.BusyAfterMillis, 0, maxInt), def: "5000", effect: AtOnce,
			help: "milliseconds after which a script is busy: PING and commands that would wait for it get BUSY, and SCRIPT KILL ends it; 0: never"},
	}
}

// checkPercentiles accepts the words of latency-tracking-info-percentiles, and shortens them: 50.0 is 50.
func checkPercentiles(list []string) error {
	for i, word := range list {
		p, err := strconv.ParseFloat(word, 64)
		switch {
		case err != nil:
			return redisError("Invalid latency-tracking-info-percentiles parameters")
		case !(p >= 0 && p <= 100):
			return redisError("latency-tracking-info-percentiles parameters should sit between [0.0,100.0]")
		}
		list[i] = strconv.FormatFloat(p, 'f', -1, 64)
	}
	return nil
}

var titleVariables = strings.NewReplacer("{title}", "", "{listen-addr}", "x", "{server-mode}", "", "{port}", "x",
	"{tls-port}", "x", "{unixsocket}", "", "{config-file}", "x")

// checkTitle accepts the templates of process titles that redis-server accepts. A template with
// only variables that are empty at start is an error.
func checkTitle(s string) error {
	if s = titleVariables.Replace(s); strings.Trim(s, spaces) == "" || strings.ContainsAny(s, "{") {
		return redisError("template format is invalid or contains unknown variables")
	}
	return nil
}
