cluster
run 'until clusterctl'

server redis-server 10.0.9.1:6379 --requirepass secret --repl-diskless-sync-delay 0
fill -h 10.0.9.1 -a secret
run --dry-run; keys 0
run import; keys 100
redis-cli -h 10.0.9.1 -a secret client unpause

server redwing 127.0.0.1:6380 --port 6380
run 'INFO replication'
eventually prints master_link_status:up redis-cli -p 6380 info replication
run 'NO ONE'
prints 100 redis-cli -p 6380 dbsize
