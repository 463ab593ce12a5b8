export CLUSTERCTL_ADDR=10.0.0.1:7000
cluster
run 'config get'
crash 1 2 3
rm -r /data

nodes {1..8}
run create
fill -h 10.0.0.1 -p 7000
run 'remove-node 10.0.0.7'
keys 100

openssl req -x509 -newkey ed25519 -noenc -subj /CN=old -addext subjectAltName=IP:10.0.9.1 -keyout old.key -out ca.pem
server redis-server 10.0.9.1:6379 --repl-diskless-sync-delay 0 --tls-port 6380 --tls-cert-file "$PWD/ca.pem" --tls-key-file "$PWD/old.key" \
  --tls-auth-clients no
# source_has DB leaves keys only in that database of the source.
source_has() {
  empty
  printf '%s\n' 'client unpause' flushall | redis-cli -h 10.0.9.1
  fill -h 10.0.9.1 -n "$1"
}
source_has 0; run --dry-run; keys 0
run import; keys 100
source_has 3; run '--db 3'; keys 100
source_has 0; run --from-tls; keys 100

run --verify
empty
run restore; keys 100
