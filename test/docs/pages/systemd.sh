run /etc/systemd/system
block 'port 6379' > /etc/redwing/redwing.conf
run 'enable --now'

# What the page tells readers to expect. The node answers as soon as systemctl returns.
prints OK redis-cli set greeting hello
prints OK redis-cli config rewrite
prints 3 redis-cli eval 'return 1 + 2' 0
prints 10000 redis-cli config get maxclients
systemctl reload redwing
systemctl restart redwing
prints hello redis-cli get greeting
systemctl kill --signal KILL redwing
eventually prints NRestarts=1 systemctl show --property NRestarts redwing
eventually prints hello redis-cli get greeting
prints INFO journalctl --unit redwing
redis-cli flushall
redis-cli shutdown
eventually prints inactive systemctl is-active redwing

# The unit's restrictions leave a member of a cluster what it needs.
printf '%s\n' 'cluster-enabled yes' 'appendonly yes' >> /etc/redwing/redwing.conf
systemctl start redwing
server redwing 127.0.0.1:7001 --port 7001 --cluster-enabled yes
clusterctl create --yes --replicas 1 127.0.0.1:6379 127.0.0.1:7001
healthy 127.0.0.1:6379 2
systemd-analyze security --no-pager --threshold 20 redwing | tail -n 1
