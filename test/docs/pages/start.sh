serve 'bin/redwing' 127.0.0.1:6379
run 'set greeting'; says OK
redis-cli shutdown nosave

run check; says healthy
run '7001 status'
clusterctl dev up
healthy 127.0.0.1:7000 6
make --silent dev-down

block cluster-enabled | sed 's/<.*>/secret/' > /tmp/node.conf
for n in {1..7}; do server redwing "10.0.0.$n:7000" /tmp/node.conf; done
run rebalance
healthy 10.0.0.1:7000 7
crash {1..7}
unset CLUSTERCTL_PASSWORD

docker_daemon
run 'docker run'
eventually prints PONG redis-cli -a secret ping
run docker-compose
healthy 127.0.0.1:7000 6
docker rm --force $(docker ps --quiet)
