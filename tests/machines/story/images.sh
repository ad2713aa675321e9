#!/bin/bash
# images.sh FOLDER: writes the files of the three base images of examples/shop to FOLDER/NAME.tar. Tests have no registry, so the
# images are made from the host's Python, PostgreSQL and Redis.
set -euo pipefail
out=$(realpath -m "$1")
postgres=$(dirname "$0")/../../postgres
mkdir -p "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022

# begin NAME: starts an image that has a shell.
begin() {
  root=$work/$1
  mkdir -p "$root"/{bin,etc}
  mkdir -m 1777 "$root/tmp"
  cp /bin/busybox "$root/bin/"
  for name in sh cat chown id ln mkdir true wget; do ln -s busybox "$root/bin/$name"; done
  printf 'root:x:0:0::/:/bin/sh\n' >"$root/etc/passwd"
}

# programs FILE...: copies programs with their libraries.
programs() {
  local libraries
  mapfile -t libraries < <(ldd "$@" | grep -oE '/[^ :]+ \(' | tr -d ' (' | sort -u)
  cp -L --parents "$@" "${libraries[@]}" "$root"
}

begin python
library=$(/usr/bin/python3 -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')
modules=/usr/lib/python3/dist-packages
tar -cP --exclude='config-*' --exclude=test "$library" | tar -x -C "$root" 2>/dev/null
for module in psycopg2 redis async_timeout deprecated packaging wrapt typing_extensions.py; do
  [ ! -e $modules/$module ] || (cd / && cp -a --parents $modules/$module "$root")
done
programs /usr/bin/python3 "$library"/lib-dynload/*.so $modules/psycopg2/*.so
ln -s python3 "$root/usr/bin/python"
# The modules that the Dockerfile installs are already there.
echo '#!/bin/sh' >"$root/bin/pip"
chmod 755 "$root/bin/pip"

begin redis
programs /usr/bin/redis-server /usr/bin/redis-cli
mkdir "$root/data"

bash "$postgres/image.sh" "$(dirname "$(find /usr/lib/postgresql -name initdb | sort | tail -n 1)")" "$out/postgres.tar"
for name in python redis; do tar -cf "$out/$name.tar" -C "$work/$name" .; done
