# reader.sh PAGE runs pages/PAGE.sh, which goes through the commands of the page with these functions.
set -euo pipefail
trap 'echo "failed: $BASH_COMMAND (${BASH_SOURCE[0]}:$LINENO)"' ERR
cd /redwing
export PATH=/redwing/bin:$PATH SHELL=/bin/bash NO_COLOR=1
mapfile -t commands < /commands
next=0

fail() {
  echo "$*"
  exit 1
}

# enter COMMAND [CODE] runs a command on a terminal, and answers its questions with yes.
enter() {
  local code=0
  echo "\$ $1"
  if [[ $1 = export* ]]; then
    eval "$1"
    return
  fi
  script --quiet --return --echo never --command "${1#sudo }" /dev/null <<< "${answers-$'yes\nyes'}" > /tmp/output || code=$?
  tail -n 25 /tmp/output
  [ $code = "${2:-0}" ] || fail "exit code $code"
  if grep -q '(error)' /tmp/output; then fail "redis-cli got an error"; fi
}

# reach TEXT runs the commands before the next one that contains TEXT, and puts that one into $command.
reach() {
  while ((next < ${#commands[@]})); do
    command=${commands[next++]}
    [[ $command != *"$1"* ]] || return 0
    enter "$command"
  done
  fail "no command with '$1' is left"
}

# These take the next command that contains TEXT, after all before it.
run() { reach "$1"; enter "$command" "${2:-0}"; }                     # run TEXT [CODE]
serve() { reach "$1"; $command > /dev/null & eventually listens "$2"; } # serve TEXT ADDRESS
skip() { reach "$1"; echo "not run, $2: $command"; }                  # skip TEXT REASON

# says TEXT checks the output of the last command.
says() { grep -qF -- "$1" /tmp/output || fail "the output lacks '$1'"; }

# block TEXT prints the code block of the page that contains TEXT.
block() { awk -v text="$1" -v RS='```' 'NR % 2 == 0 && index($0, text)' "docs/$page.md"; }

eventually() {
  local until=$((SECONDS + 90))
  until "$@" > /tmp/attempt 2>&1; do
    ((SECONDS < until)) || fail "not in time: $*: $(cat /tmp/attempt)"
    sleep 0.1
  done
}

listens() { (: < "/dev/tcp/${1/:/\/}"); }
prints() { [[ $("${@:2}" | tee /dev/stderr) = *"$1"* ]]; } # prints TEXT COMMAND...
healthy() { eventually eval "clusterctl -a $1 check | tee /dev/stderr | grep '^healthy: $2 nodes'"; }

# server PROGRAM ADDRESS [ARGUMENT...] starts a server with its data in /data/ADDRESS.
declare -A pids
server() {
  mkdir -p "/data/$2"
  "$1" "${@:3}" --bind "${2%:*}" --dir "/data/$2" --protected-mode no > "/data/$2/log" 2>&1 &
  pids[$2]=$!
  eventually listens "$2"
}

# nodes N... starts the cluster nodes 10.0.0.N:7000, and crash N... kills them.
nodes() { for n; do server redwing "10.0.0.$n:7000" --port 7000 --cluster-enabled yes --bus-secret secret; done; }
crash() {
  for n; do
    kill -9 "${pids[10.0.0.$n:7000]}"
    wait "${pids[10.0.0.$n:7000]}" 2> /dev/null || true
  done
}

# cluster starts three primaries.
cluster() {
  nodes 1 2 3
  clusterctl create --yes --replicas 0 10.0.0.{1..3}:7000 > /dev/null
}

# fill ARGUMENT... writes 100 keys with redis-cli. keys N checks their number in the cluster, and empty deletes them.
fill() { seq -f 'set key:%g value' 100 | redis-cli -c "$@" > /dev/null; }
keys() { eventually prints " $1 keys" clusterctl -a 10.0.0.1:7000 status; }
empty() { redis-cli --cluster call 10.0.0.1:7000 flushall --cluster-only-masters > /dev/null; }

docker_daemon() {
  unset DOCKER_HOST DOCKER_CONTEXT
  dockerd --storage-driver vfs > /tmp/dockerd.log 2>&1 &
  eventually docker version
}

page=$1
mkdir -p /backup
make --silent build
source "test/docs/pages/$page.sh"
((next == ${#commands[@]})) || fail "no script runs: ${commands[next]}"
echo "The page has been read."
