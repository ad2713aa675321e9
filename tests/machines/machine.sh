#!/bin/bash
# Runs a machine with systemd as PID 1 on a Debian tree, in its own network namespace.
#   machine.sh tree TREE [SUITE]   creates the tree, by default of the host's release; takes about a minute
#   machine.sh boot ROOT NS [v2]   boots the files in ROOT in namespace NS; prints the pids of systemd-nspawn and of the machine's PID 1.
#                                  With v2, the machine has only control groups of version 2, whatever the host has.
#   machine.sh forget NS           removes the control groups that a stopped machine left on the host
set -eu
verb=$1
shift

tree() {
  local tree=$1 suite=$2 mirror
  # shellcheck source=/dev/null # provided by the host
  [ -n "$suite" ] || suite=$(. /etc/os-release && echo "${VERSION_CODENAME:-bookworm}")
  mirror=$(cat /etc/apt/sources.list /etc/apt/sources.list.d/debian.sources 2>/dev/null | sed -n 's/^URIs: *\(http[^ ]*\).*/\1/p; s/^deb \(\[[^]]*\] \)\{0,1\}\(http[^ ]*\) .*/\2/p' | head -n1)
  rm -rf "$tree"
  mkdir -p "$(dirname "$tree")"
  # The name of the OpenSSL library depends on the release; rsync brings it.
  debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,iproute2,procps,libsqlite3-0,libstdc++6,rsync,restic "$suite" "$tree" "${mirror:-http://deb.debian.org/debian}" >&2
  rm -rf "$tree"/var/cache/apt/archives/*.deb
  # These units are useless without a console and Internet access.
  chroot "$tree" systemctl mask -q console-getty.service systemd-logind.service apt-daily.timer apt-daily-upgrade.timer
}

inside() { nsenter -t "$1" -m -u -i -p -n -C -r -w "${@:2}"; }

boot() {
  local root=$1 ns=$2 cgroups=$3 nspawn leader
  # Give the machine its own cgroups. Otherwise its systemd would manage those of the host, and a machine with hundreds of
  # busy processes, as podman has at shutdown, would take the CPUs from the other machines.
  for hierarchy in systemd unified memory cpu; do
    [ ! -d "/sys/fs/cgroup/$hierarchy" ] || mkdir -p "/sys/fs/cgroup/$hierarchy/$ns"
  done
  (
    for hierarchy in systemd unified memory cpu; do
      [ ! -d "/sys/fs/cgroup/$hierarchy" ] || echo $BASHPID >"/sys/fs/cgroup/$hierarchy/$ns/cgroup.procs"
    done
    # Containers and the private network change the settings of the network namespace, which belongs to this machine alone.
    export SYSTEMD_NSPAWN_API_VFS_WRITABLE=network
    [ "$cgroups" != v2 ] || export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1
    exec setsid systemd-nspawn -q -D "$root" -M "$ns" --boot --register=no --keep-unit --console=pipe --resolv-conf=off --timezone=off --system-call-filter='@keyring bpf' \
      --capability=CAP_NET_ADMIN,CAP_IPC_LOCK \
      --network-namespace-path="/run/netns/$ns" >"$root.console" 2>&1 </dev/null
  ) >&2 &
  nspawn=$!
  for _ in $(seq 400); do
    leader=$(pgrep -P $nspawn | head -n1) || true
    if [ -n "$leader" ] && inside "$leader" systemctl is-system-running 2>/dev/null | grep -qE 'running|degraded'; then
      echo "$nspawn $leader"
      return 0
    fi
    [ -d /proc/$nspawn ] || break
    sleep .05
  done
  cat "$root.console" >&2
  echo "the machine in $root did not boot" >&2
  return 1
}

forget() {
  for hierarchy in systemd unified memory cpu; do
    [ ! -d "/sys/fs/cgroup/$hierarchy/$1" ] || find "/sys/fs/cgroup/$hierarchy/$1" -depth -type d -exec rmdir {} + 2>/dev/null || true
  done
}

case $verb in
  tree) tree "$1" "${2:-}" ;;
  boot) boot "$1" "$2" "${3:-}" ;;
  forget) forget "$1" ;;
esac
