#!/bin/bash
# image.sh ARCHIVE: writes the files of an image with the host's PostgreSQL and a web application, because tests have no registry.
# The application stores the body of each POST request as a note, and answers with all notes.
set -eu
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
bin=$(dirname "$(find /usr/lib/postgresql -name initdb | sort | tail -n 1)")
version=$(basename "$(dirname "$bin")")
programs=("$bin"/{postgres,initdb,psql,pg_isready} "/usr/lib/postgresql/$version"/lib/{plpgsql,dict_snowball}.so)
mapfile -t libraries < <(ldd "${programs[@]}" | grep -oE '/[^ :]+ \(' | tr -d ' (' | sort -u)
cp -L --parents "${programs[@]}" "${libraries[@]}" "$root"
cp -r --parents "/usr/share/postgresql/$version" /usr/share/zoneinfo "$root"
cd "$root"
mkdir -p bin etc www/cgi-bin var/lib/postgresql
mkdir -m 1777 tmp
chown 999 var/lib/postgresql
cp /bin/busybox bin/
for name in sh httpd cat; do ln -s busybox "bin/$name"; done
for name in postgres initdb psql pg_isready; do ln -s "$bin/$name" "bin/$name"; done
printf 'root:x:0:0::/:/bin/sh\npostgres:x:999:999::/:/bin/sh\n' >etc/passwd

cat >bin/database <<'END'
#!/bin/sh -e
export PGDATA=/var/lib/postgresql/data
if [ ! -e $PGDATA/PG_VERSION ]; then
  initdb --no-sync --auth trust
  echo 'host all all all trust' >>$PGDATA/pg_hba.conf
  echo 'create table notes (text text)' | postgres --single postgres
fi
exec postgres -h '*' -k /tmp
END
cat >www/cgi-bin/index.cgi <<'END'
#!/bin/sh -e
sql() { psql -h db -U postgres -Atq -v ON_ERROR_STOP=1 "$@"; }
if [ "$REQUEST_METHOD" = POST ]; then
  note=$(cat)
  echo "insert into notes values (:'note')" | sql -v note="$note"
fi
notes=$(sql -c 'select text from notes')
printf 'Content-Type: text/plain\r\n\r\n%s\n' "$notes"
END
chmod 755 bin/database www/cgi-bin/index.cgi
tar -cf "$1" .
