#!/bin/bash
# images.sh FOLDER: writes the files of the three base images of examples/shop to FOLDER/NAME.tar. Tests have no registry, so the
# images are made from the host's Python, PostgreSQL and Redis.
set -euo pipefail
out=$(realpath -m "$1")
! cmp -s "$0" "$out/.complete" || exit 0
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
  printf 'root:x:0:0::/:/bin/sh\npostgres:x:999:999::/:/bin/sh\n' >"$root/etc/passwd"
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
programs /usr/bin/redis-server
mkdir "$root/data"

begin postgres
bin=$(dirname "$(find /usr/lib/postgresql -name initdb | sort | tail -n 1)")
version=$(basename "$(dirname "$bin")")
programs "$bin"/{postgres,initdb,psql,pg_isready} "/usr/lib/postgresql/$version"/lib/{plpgsql,dict_snowball}.so /usr/bin/setpriv
cp -r --parents "/usr/share/postgresql/$version" /usr/share/zoneinfo/{UTC,Etc} "$root"
for name in postgres initdb psql pg_isready; do ln -s "$bin/$name" "$root/bin/$name"; done
mkdir -p "$root"/var/{lib/postgresql/data,run/postgresql}
# Like the official image, this one starts as root, and creates the account and the database on the first start.
cat >"$root/bin/entrypoint" <<'END'
#!/bin/sh -e
export PGDATA=/var/lib/postgresql/data
if [ "$(id -u)" = 0 ]; then
  chown 999:999 $PGDATA /var/run/postgresql
  exec /usr/bin/setpriv --reuid 999 --regid 999 --clear-groups "$0" "$@"
fi
if [ ! -e $PGDATA/PG_VERSION ]; then
  echo "$POSTGRES_PASSWORD" >/tmp/password
  initdb --no-sync --auth trust --username "$POSTGRES_USER" --pwfile /tmp/password
  echo 'host all all all scram-sha-256' >>$PGDATA/pg_hba.conf
  echo "listen_addresses = '*'" >>$PGDATA/postgresql.conf
  echo "create database $POSTGRES_USER" | postgres --single postgres
fi
exec "$@"
END
chmod 755 "$root/bin/entrypoint"

for name in python redis postgres; do tar -cf "$out/$name.tar" -C "$work/$name" .; done
cp "$0" "$out/.complete"
