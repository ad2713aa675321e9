#!/bin/bash
# shop-images.sh DOCKER...: makes images of Python, PostgreSQL and Redis from this machine's programs, because tests have no
# registry. DOCKER is the command that calls the engine. The images start like the official ones.
set -euo pipefail
docker=("$@")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# begin NAME FILE...: enters a new root folder that has a shell, the files and the libraries that they need.
begin() {
  mkdir -p "$work/$1"/{bin,etc,tmp}
  cd "$work/$1"
  shift
  chmod 1777 tmp
  cp /bin/busybox bin/
  for name in sh wget chown chmod; do ln -s busybox "bin/$name"; done
  printf 'root:x:0:0::/:/bin/sh\npostgres:x:999:999::/:/bin/sh\n' >etc/passwd
  printf 'root:x:0:\npostgres:x:999:\n' >etc/group
  # shellcheck disable=SC2046 # word splitting is intended
  cp --parents -L "$@" $(ldd "$@" | grep -o '[[:space:]]/[^ ]*' | sort -u) .
}

# finish NAME INSTRUCTION...: imports the current folder.
finish() {
  local name=$1
  shift
  tar -c . | "${docker[@]}" import "${@/#/--change=}" - "localhost/$name:1"
}

library=$(/usr/bin/python3 -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')
packages=/usr/lib/python3/dist-packages
begin python /usr/bin/python3 "$library"/lib-dynload/*.so "$packages"/psycopg2/*.so
tar -c -C / --exclude='config-*' --exclude=test --exclude=lib2to3 "${library#/}" \
  "${packages#/}"/{psycopg2,redis,async_timeout,packaging,deprecated,wrapt} | tar -x
finish python 'ENV PATH=/bin:/usr/bin PYTHONUNBUFFERED=1'

postgres=$(printf '%s\n' /usr/lib/postgresql/* | sort -V | tail -n 1)
begin postgres /usr/bin/setpriv "$postgres"/bin/{postgres,initdb,psql,pg_isready} "$postgres"/lib/{plpgsql,dict_snowball}.so
cp --parents -r /usr/share/postgresql/*/ /usr/share/zoneinfo/Etc/UTC .
cat >entrypoint <<'END'
set -e
chown postgres:postgres "$PGDATA"
chmod 700 "$PGDATA"
as_postgres="/usr/bin/setpriv --reuid postgres --regid postgres --clear-groups"
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  echo "$POSTGRES_PASSWORD" >/tmp/password
  $as_postgres initdb --username "$POSTGRES_USER" --pwfile /tmp/password
  echo "host all all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
fi
exec $as_postgres postgres -c listen_addresses='*' -c unix_socket_directories=/tmp
END
finish postgres "ENV PATH=/bin:/usr/bin:$postgres/bin PGDATA=/var/lib/postgresql/data LC_ALL=C" 'VOLUME /var/lib/postgresql/data' \
  'CMD ["sh", "/entrypoint"]'

begin redis /usr/bin/redis-server
finish redis 'ENV PATH=/bin:/usr/bin' 'VOLUME /data' 'WORKDIR /data' 'CMD ["redis-server", "--protected-mode", "no"]'
