// Command bench compares Redwing with redis-server on the same machine, and also with Valkey or with
// another build of Redwing if -peers and -before name them.
//
// Speed is measured in duels. All servers run at once, and each round gives every server one short
// burst of the same load from redis-benchmark, in changing order. A ratio is taken within a round, so
// other work on the machine affects all servers alike. The median of the ratios is printed, with its
// quartiles. CPU time is that of all threads of a server, as the kernel's scheduler counts it.
//
// Without flags it measures CPU time and throughput of common commands, in several modes, synchronous
// writes with one replica, two event loops against one, and the memory of a key.
//
// With -idle it measures what servers cost that nobody uses: alone, with many connections, and in a
// cluster.
//
// With -scripts it measures the CPU time of Lua scripts.
//
// With -moves it moves slots between two primaries while clients write to them: by clusterctl, by
// redis-cli, and by Valkey's atomic moves.
//
// With -types it measures the cost of each type of value: memory, CPU, the longest waits caused by
// big values, mass expiry and the garbage collector, saving and loading an RDB file, and a full
// resync.
package main
