#!/bin/bash
# image.sh BIN TAR: writes the files of an image with the PostgreSQL whose programs are in the folder BIN. Tests have no registry.
# Like the official Alpine image, it has bash, gosu and BusyBox.
set -euo pipefail
bin=$1
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
umask 022
chmod 755 "$root"
mkdir -p "$root"/{bin,etc,docker-entrypoint-initdb.d,usr/local/bin,var/lib/postgresql,var/run/postgresql}
mkdir -m 1777 "$root/tmp"
chown 999:999 "$root"/var/{lib,run}/postgresql
chmod 3777 "$root/var/run/postgresql"
cp /bin/busybox "$root/bin/"
for name in $(/bin/busybox --list | grep -vx busybox); do ln -s busybox "$root/bin/$name"; done
printf 'root:x:0:0::/:/bin/sh\npostgres:x:999:999::/var/lib/postgresql:/bin/sh\n' >"$root/etc/passwd"
printf 'root:x:0:\npostgres:x:999:\n' >"$root/etc/group"

tools=("$bin"/{postgres,initdb,psql,pgbench,pg_{basebackup,controldata,ctl,dump,dumpall,isready,rewind,verifybackup,waldump}})
programs=("${tools[@]}" "$("$bin/pg_config" --pkglibdir)"/{plpgsql,dict_snowball,libpqwalreceiver,pgoutput,pg_trgm,utf8_and_iso8859_1}.so /bin/bash /usr/sbin/gosu /usr/bin/flock)
mapfile -t libraries < <(ldd "${programs[@]}" 2>/dev/null | grep -oE '/[^ :]+ \(' | tr -d ' (' | xargs realpath -s | sort -u)
cp -L --parents "${programs[@]}" "${libraries[@]}" "$root"
share=$("$bin/pg_config" --sharedir)
tar -cP --exclude=man --exclude=doc --exclude=terminfo "$share" /usr/share/zoneinfo/{UTC,Etc} /usr/lib/locale/C.utf8 | tar -x -C "$root" 2>/dev/null
echo "listen_addresses = '*'" >>"$root$share/postgresql.conf.sample"
ln -s "${tools[@]}" /usr/sbin/gosu "$root/usr/local/bin/"
install "${POSTGRES_ENTRYPOINT:-$(dirname "$0")/docker-entrypoint.sh}" "$root/usr/local/bin/docker-entrypoint.sh"
ln -s /bin/busybox "$root/usr/bin/env"
tar -cf "$2" -C "$root" .
