export CLUSTERCTL_ADDR=10.0.0.1:7000
cluster
block 'ACL SETUSER shop' | prints OK redis-cli -h 10.0.0.1 -p 7000
run users; says shop
run 'users delete'

run node.crt
enter "${command//node/admin}"
install -D -t /etc/redwing node.crt node.key ca.crt
block 'tls-port 6379' > /tmp/node.conf
server redwing 10.0.0.1:6379 /tmp/node.conf --cluster-enabled yes --bus-secret secret
TERM=dumb answers=$'cluster addslotsrange 0 16383\nquit' run redis-cli; says OK
run status; says 10.0.0.1:6379
run 'openssl rand'
