#!/bin/sh
# The steps of a git follower that touch the repository. Each runs without privileges in a sandbox; see DESIGN.md.
#   head URL BRANCH HOST_KEY       prints the branch's commit; standard input is the deploy key in Base64
#   checkout URL BRANCH HOST_KEY   replaces the checkout, and prints its commit; standard input is the deploy key in Base64
#   up FOLDER PROJECT ADDRESS OPTION...   standard input is a line with the variables in Base64, and then the credential
# PROGRAM is the pryvd to run, and PROGRAM_PATHS has a line for each file or folder that it needs.
set -eu
umask 022
export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C
script=$(realpath "$0")
data=$(dirname "$script")
# systemd gives no user or container an id from this range.
uid=1900000000
max_cache_kb=10485760

fail() {
  echo "error: $*" >&2
  exit 1
}

# require PROGRAM APT_PACKAGE RPM_PACKAGE
require() {
  ! command -v "$1" >/dev/null || return 0
  if command -v apt-get >/dev/null; then
    apt-get update -q || true
    DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o DPkg::Lock::Timeout=600 --no-install-recommends ca-certificates "$2"
  elif command -v dnf >/dev/null; then dnf install -y "$3"
  else zypper --non-interactive install "$3"
  fi >&2 </dev/null || fail "$1 is missing on $(uname -n), and could not be installed."
}

# isolated STEP ARGUMENT...: runs a step of the function 'inside' in a sandbox.
isolated() {
  network=''
  [ "$1" != engine ] || network=--net
  # shellcheck disable=SC2086 # the option may be empty
  OUTER_MOUNTS=$(readlink /proc/self/ns/mnt) OUTER_NETWORK=$(readlink /proc/self/ns/net) \
    unshare --mount --pid --ipc --uts --cgroup --kill-child $network sh "$script" enter "$@"
}

# show PATH...: makes paths of the node readable in the sandbox.
show() {
  for path; do
    if [ ! -e "$path" ] || [ -e "$root$path" ]; then continue; fi
    if [ -d "$path" ]; then mkdir -p "$root$path"; else install -D /dev/null "$root$path"; fi
    mount -n --bind -o ro "$path" "$root$path"
  done
}

# share FOLDER PATH: gives the sandbox a folder of the follower.
share() {
  install -d -m 700 -o $uid -g $uid "$data/$1" "$root$2"
  mount -n --bind -o nodev,nosuid "$data/$1" "$root$2"
}

# The node forwards the traffic of a build as its own, so the build must not reach the node or the networks of its containers.
restrict_network() {
  [ "$(readlink /proc/self/ns/net)" != "$OUTER_NETWORK" ] || fail "the build has no network namespace of its own."
  read -r pid _ </proc/self/stat
  echo "$pid" >"$data/run/pid"
  [ "$(cat "$data/run/network")" = 1 ] || fail "the network for builds did not start."
  for network in 10.0.0.0/8 100.64.0.0/10 169.254.0.0/16 172.16.0.0/12 192.168.0.0/16; do
    ip route add prohibit "$network"
  done
  for network in $NEIGHBOURS; do ip route replace "$network" via 198.18.0.2; done
  for network in $OWN_NETWORKS; do ip route replace prohibit "$network"; done
}

prepare_engine() {
  restrict_network
  mkdir -p "$root/etc/containers"
  share engine /home
  share run/socket /run/engine
  show /etc/containers/policy.json /etc/containers/registries.conf /etc/containers/registries.conf.d
  echo "nameserver 198.18.0.3" >"$root/etc/resolv.conf"
  echo "127.0.0.1 localhost" >"$root/etc/hosts"
  echo "git:$((uid + 1)):65536" | tee "$root/etc/subuid" >"$root/etc/subgid"
  printf '[containers]\nnetns="host"\n[engine]\ncgroup_manager="cgroupfs"\nevents_logger="none"\n' >"$root/etc/containers/containers.conf"
  mkdir "$root/sys"
  mount -n -t sysfs -o ro sysfs "$root/sys"
  mount -n -t cgroup2 -o ro cgroup2 "$root/sys/fs/cgroup"
  mknod -m 666 "$root/dev/fuse" c 10 229
}

enter() {
  [ "$(readlink /proc/self/ns/mnt)" != "$OUTER_MOUNTS" ] || fail "the sandbox has no mount namespace of its own."
  root=$data/root
  mkdir -p "$root"
  mount -n -t tmpfs -o mode=755,size=64m sandbox "$root"
  for name in bin sbin lib lib64; do
    if [ -L /$name ]; then ln -s "$(readlink /$name)" "$root/$name"; else show /$name; fi
  done
  show /usr/bin /usr/sbin /usr/lib /usr/lib64 /usr/libexec /usr/share /etc/alternatives /etc/ld.so.cache /etc/localtime \
    /etc/ssl/certs /etc/pki/ca-trust /etc/pki/tls/certs /etc/crypto-policies
  mkdir -p "$root/etc" "$root/dev/pts" "$root/proc" "$root/old" "$root/var"
  install -d -m 1777 "$root/dev/shm"
  install -d -o $uid -m 700 "$root/home" "$root/run/user"
  printf 'root:x:0:0::/:/bin/false\ngit:x:%s:%s::/home:/bin/sh\n' $uid $uid >"$root/etc/passwd"
  printf 'root:x:0:\ngit:x:%s:\n' $uid >"$root/etc/group"
  for device in null zero full random urandom tty; do cp -a /dev/$device "$root/dev/"; done
  ln -s /proc/self/fd "$root/dev/fd"
  install -m 644 "$script" "$root/follow.sh"
  share "run/tmp-$1" /tmp
  ln -s /tmp "$root/var/tmp"
  privileges=--no-new-privs
  if [ "$1" = engine ]; then
    prepare_engine
    # Rootless podman needs the setuid program newuidmap.
    privileges=--inh-caps=-all
  else
    show /etc/resolv.conf /etc/hosts
    share source /source
    share run/socket /run/engine
    printf '%s\n' "$PROGRAM_PATHS" | while read -r own; do show "$own"; done
  fi
  mount -n -t proc proc "$root/proc"
  # The project's record names the machine of its last deploy, which must not change with the follower's node.
  echo git >"$root/proc/sys/kernel/hostname"
  cd "$root"
  pivot_root . old
  umount -n -l /old
  # This shell stays the namespace's first process, because a change of user would undo --kill-child.
  env -i PATH="$PATH" HOME=/home XDG_RUNTIME_DIR=/run/user PROGRAM="$PROGRAM" DOTNET_ROOT="${DOTNET_ROOT:-}" \
    setpriv --reuid $uid --regid $uid --clear-groups $privileges sh /follow.sh inside "$@"
}

start_engine() {
  require podman podman podman
  require newuidmap uidmap shadow-utils
  require slirp4netns slirp4netns slirp4netns
  require ip iproute2 iproute
  [ ! -d "$data/engine" ] || [ "$(du -sk "$data/engine" | cut -f1)" -lt $max_cache_kb ] || rm -rf "$data/engine"
  uplink=$(ip -4 route show default | sed -n 's/.* dev \([^ ]*\).*/\1/p' | head -n1)
  NEIGHBOURS=$([ -z "$uplink" ] || ip -4 route show dev "$uplink" scope link | cut -d' ' -f1)
  OWN_NETWORKS=$(
    ip -4 -o address show scope global | sed 's|.* inet \([0-9.]*\).*|\1|'
    ip -4 route show | grep -vF " dev $uplink " | sed -n 's/^\([0-9][^ ]*\) .*/\1/p'
  )
  export NEIGHBOURS OWN_NETWORKS
  mkfifo "$data/run/pid" "$data/run/network"
  isolated engine </dev/null >&2 &
  engine=$!
  slirp4netns --configure --mtu 65520 --cidr 198.18.0.0/24 --disable-host-loopback --enable-sandbox --enable-seccomp \
    --ready-fd 3 "$(timeout 60 cat "$data/run/pid")" tap0 3>"$data/run/network" </dev/null >/dev/null &
  for _ in $(seq 600); do
    [ ! -S "$data/run/socket/podman" ] || return 0
    [ -d /proc/$engine ] || break
    sleep 0.1
  done
  fail "the engine for builds did not start."
}

# run_git HOST_KEY ARGUMENT...
run_git() {
  (umask 077 && base64 -d >/home/key)
  printf '%s\n' "$1" >/home/known_hosts
  shift
  GIT_ALLOW_PROTOCOL=ssh:https GIT_TERMINAL_PROMPT=0 GIT_SSH_COMMAND="ssh -F none -i /home/key -oIdentitiesOnly=yes \
    -oBatchMode=yes -oConnectTimeout=20 -oStrictHostKeyChecking=yes -oUserKnownHostsFile=/home/known_hosts \
    -oHostKeyAlias=$(cut -d' ' -f1 /home/known_hosts) -oCheckHostIP=no -oUpdateHostKeys=no" git "$@"
}

inside() {
  case $1 in
    engine) exec podman --log-level error system service --time 0 unix:///run/engine/podman ;;
    head)
      heads=$(run_git "$4" ls-remote -- "$2" "refs/heads/$3")
      printf '%s\n' "$heads" | sed -n "s|\trefs/heads/$3\$||p" | grep . || fail "the repository has no branch $3."
      ;;
    checkout)
      run_git "$4" clone --quiet --depth 1 --no-tags --branch "$3" -- "$2" /source
      git -C /source rev-parse HEAD
      ;;
    prepare)
      cd /source
      ! git ls-files --stage | grep -q '^160000 ' || fail "the commit has submodules, which are not fetched."
      [ -z "$(git ls-files ':(attr:filter=lfs)')" ] || fail "the commit has files in Git LFS, which are not fetched."
      cd "./$2" 2>/dev/null || fail "the commit has no folder $2."
      read -r variables
      [ -z "$variables" ] || { echo && echo "$variables" | base64 -d; } >>.env
      if COMPOSE_PROJECT_NAME=project "$PROGRAM" compose config --format json 2>/dev/null | grep -q '"build":'; then echo builds; fi
      ;;
    up)
      cd "/source/$2"
      export COMPOSE_PROJECT_NAME="$3" PRYVD_ADDRESS="$4" PRYVD_CREDENTIAL=- PRYVD_LOCAL_ENGINE=none
      [ ! -S /run/engine/podman ] || export PRYVD_LOCAL_ENGINE=podman CONTAINER_HOST=unix:///run/engine/podman
      shift 4
      exec "$PROGRAM" up --yes "$@"
      ;;
  esac
}

step=$1
shift
case $step in
  head | checkout | up)
    # No process of a step outlives the step.
    exec unshare --pid --mount-proc --kill-child sh "$script" "start_$step" "$@"
    ;;
  start_*)
    rm -rf "$data/run"
    mkdir -m 700 "$data/run"
    require git git git-core
    require ssh openssh-client openssh-clients
    [ "$step" != start_checkout ] || rm -rf "$data/source"
    if [ "$step" = start_up ]; then
      # The checkout gets the project's secrets.
      trap 'rm -rf "$data/source" "$data/run"' EXIT
      read -r variables
      needs=$(echo "$variables" | isolated prepare "$1")
      [ -z "$needs" ] || start_engine
    fi
    isolated "${step#start_}" "$@"
    ;;
  enter) enter "$@" ;;
  inside) inside "$@" ;;
esac
