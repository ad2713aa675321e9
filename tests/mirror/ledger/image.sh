#!/bin/bash
# image.sh TAR: writes the files of an image with this machine's Python, Redis and MariaDB. Tests have no registry.
set -euo pipefail
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
umask 022
chmod 755 "$root"
mkdir -p "$root"/{bin,etc,run/mysqld,tmp}
cp /bin/busybox "$root/bin/"
for name in $(/bin/busybox --list | grep -vx busybox); do ln -s busybox "$root/bin/$name"; done
echo 'root:x:0:0::/:/bin/sh' >"$root/etc/passwd"
cp "$(dirname "$0")/app.py" "$root"

library=$(/usr/bin/python3 -c 'import os; print(os.path.dirname(os.__file__))')
programs=(/usr/bin/python3 /usr/bin/redis-server /usr/sbin/mariadbd "$library"/lib-dynload/*.so)
mapfile -t libraries < <(ldd "${programs[@]}" 2>/dev/null | grep -oE '/[^ :]+ \(' | tr -d ' (' | xargs realpath -s | sort -u)
tar -cP --exclude='config-*' --exclude=test --exclude=sitecustomize.py "$library" /usr/share/{mysql,mariadb}/english --ignore-failed-read 2>/dev/null |
  tar -x -C "$root" 2>/dev/null
cp -L --parents "${programs[@]}" "${libraries[@]}" "$root"
ln -s /usr/sbin/mariadbd "$root/bin/"
mariadb-install-db --no-defaults --user=root --datadir="$root/empty" --tmpdir="$root/tmp" --innodb-log-file-size=8M >/dev/null
tar -cf "$1" -C "$root" .
