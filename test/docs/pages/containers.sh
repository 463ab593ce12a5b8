docker_daemon
run 'docker run'
eventually prints PONG redis-cli -a secret ping
run 'docker exec'; says PONG
run 'up -d'
healthy 127.0.0.1:7000 6
run 'node=8'
healthy 127.0.0.1:7000 8
run down
skip 'kubectl create' 'it needs Kubernetes'
skip 'kubectl apply' 'TestPods in test/ctl runs its pods with docker'
