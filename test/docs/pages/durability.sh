cluster
fill -h 10.0.0.1 -p 7000
clusterctl -a 10.0.0.1:7000 backup --to /backup/monday
run status; says '100 keys'
run 'dev down'
