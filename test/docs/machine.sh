# machine.sh FOLDER PAGE < COMMANDS makes a machine in new namespaces and lets reader.sh go through a page there.
# It sees the files of the real machine, but its changes stay in memory. All its processes end with this one.
set -euo pipefail
[ $$ = 1 ] || { echo "machine.sh must be the first process of new namespaces" >&2; exit 1; }
folder=$1 page=$2 root=$1/root
repository=$(cd ../.. && pwd)

# layer FROM TO shows a folder of the real machine in the new one.
layer() {
  mkdir -p "$root$2"
  mount -t overlay overlay -o "lowerdir=$1,upperdir=$(mktemp -dp "$folder"),workdir=$(mktemp -dp "$folder")" "$root$2"
  chmod 755 "$root$2"
}

mount -t tmpfs tmpfs "$folder"
layer / /
for empty in /tmp /run /var/lib/docker /etc/docker /etc/systemd/system; do
  mkdir -p "$root$empty"
  mount -t tmpfs tmpfs "$root$empty"
done
for path in $(go env GOROOT GOMODCACHE GOCACHE); do layer "$path" "$path"; done
layer "$repository" /redwing
rm -rf "$root/redwing/.dev"
cat > "$root/commands"

if [ "$page" = systemd ]; then
  export -p > "$root/environment"
  cat > "$root/etc/systemd/system/reader.service" <<UNIT
[Unit]
SuccessAction=exit-force
FailureAction=exit-force
[Service]
ExecStart=bash -c 'source /environment; exec bash /redwing/test/docs/reader.sh $page'
StandardOutput=tty
UNIT
  mount -t tmpfs tmpfs /run
  systemd-nspawn --quiet --directory "$root" --register no --keep-unit --link-journal no --private-network --console read-only \
    --boot -- --unit reader.service --show-status=no
  exit
fi

ip link set lo up
for host in 0.{1..9} 9.1; do ip address add "10.0.$host/32" dev lo; done
for system in /dev /proc /sys; do mount --rbind $system "$root$system"; done
cd "$root"
pivot_root . mnt
umount --lazy /mnt
exec bash /redwing/test/docs/reader.sh "$page"
