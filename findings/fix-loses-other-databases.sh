#!/usr/bin/env bash
# `redis-cli --cluster fix` 8.0.6 makes Valkey 9.1.2 delete keys, and reports success.
#
# A cluster of Valkey can have several databases. redis-cli moves only the keys of database 0 and
# then tells the target that the slot is its own. The source deletes what is left of the slot.
# valkey-cli moves the keys of all databases.
. "$(dirname "$0")/servers.sh"

debian sid redis-tools=5:8.0.6-3 valkey-server=9.1.2-1 valkey-tools=9.1.2-1
key='{3560}' # slot 0
keys() { echo $(($(ask $source -n "$1" DBSIZE) + $(ask $target -n "$1" DBSIZE))); }
source=7961
for tool in valkey-cli redis-cli; do
  target=$((source + 1)) nodes=()
  for port in $source $target $((source + 2)); do
    serve "$port" valkey-server --cluster-enabled yes --cluster-databases 2
    nodes+=("127.0.0.1:$port")
  done
  (run valkey-cli --cluster create "${nodes[@]}" --cluster-yes) >/dev/null
  for node in "${nodes[@]}"; do until_is cluster_state:ok ask "${node#*:}" CLUSTER INFO; done
  for db in 0 1; do ask $source -n $db SET "$key" value >/dev/null; done
  # A move that was interrupted.
  ask $target CLUSTER SETSLOT 0 IMPORTING "$(ask $source CLUSTER MYID)" >/dev/null
  ask $source CLUSTER SETSLOT 0 MIGRATING "$(ask $target CLUSTER MYID)" >/dev/null
  status=0
  (run $tool --cluster fix "${nodes[0]}") >/dev/null 2>&1 || status=$?
  until_is MOVED ask $source GET "$key"
  case $tool in valkey-cli) left=1 ;; redis-cli) left=0 ;; esac
  expect "$tool, keys in the databases 0 and 1" "1 $left" "$(keys 0) $(keys 1)"
  expect "$tool, exit status" 0 $status
  source=$((source + 3))
done
