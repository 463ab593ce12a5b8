lose() {
  crash "$1"
  eventually prints DOWN clusterctl -a 10.0.0.1:7000 status
}
anew() {
  kill -9 $(jobs -pr)
  wait 2> /dev/null
  rm -r /data
  cluster
  fill -h 10.0.0.1 -p 7000
}

cluster
fill -h 10.0.0.1 -p 7000
clusterctl -a 10.0.0.1:7000 backup --to /backup/monday
redis-cli -h 10.0.0.3 -p 7000 save
lose 3
run status; says 'slots of 10.0.0.3:7000 are not served'

mkdir /restored
cp -r /data/10.0.0.3:7000 /restored/redwing
cp /restored/redwing/dump.rdb /backup/
printf '%s\n' 'port 7000' 'cluster-enabled yes' 'bus-secret secret' 'protected-mode no' > /restored/redwing.conf
serve /restored 10.0.0.9:7000
keys 100
run status; says 10.0.0.9:7000

anew
redis-cli -h 10.0.0.3 -p 7000 flushall
serve '--port 6400' 127.0.0.1:6400
run import; keys 100
redis-cli -h 10.0.0.3 -p 7000 flushall
run restore; keys 100

lose 3
run --lose-data; says 'DATA LOSS'
healthy 10.0.0.1:7000 2

anew
lose 3
run remove-node
healthy 10.0.0.1:7000 2
nodes 3
eventually prints cluster_known_nodes:1 redis-cli -h 10.0.0.3 -p 7000 cluster info
run add-node
healthy 10.0.0.1:7000 3

crash 2 3
eventually prints redwing_quorum:0 redis-cli -h 10.0.0.1 -p 7000 cluster info
eventually grep "WARN.*no majority" /data/10.0.0.1:7000/log
run recover
eventually prints redwing_quorum:1 redis-cli -h 10.0.0.1 -p 7000 cluster info
