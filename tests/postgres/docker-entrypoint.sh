#!/bin/bash
# The entry point of the test images. It does what the documentation of the official PostgreSQL image describes.
set -euo pipefail
shopt -s nullglob
[[ $1 != -* ]] || set -- postgres "$@"
[[ $1 == postgres && ${2:-} != --version ]] || exec "$@"

for variable in POSTGRES_USER POSTGRES_PASSWORD POSTGRES_DB; do
  file=${variable}_FILE
  [[ -z ${!file:-} ]] || export "$variable=$(<"${!file}")"
  unset "$file"
done
mkdir -p "$PGDATA"
chmod 700 "$PGDATA"
if ((EUID == 0)); then
  chown -R postgres "$PGDATA" /var/run/postgresql
  exec gosu postgres "$0" "$@"
fi

if [[ ! -s $PGDATA/PG_VERSION ]]; then
  user=${POSTGRES_USER:-postgres}
  database=${POSTGRES_DB:-$user}
  read -ra arguments <<<"${POSTGRES_INITDB_ARGS:-}"
  initdb --username "$user" --pwfile <(echo "$POSTGRES_PASSWORD") "${arguments[@]}"
  echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}" >>"$PGDATA/pg_hba.conf"
  pg_ctl -w -o "$(printf '%q ' "${@:2}" -c listen_addresses=)" start
  [[ $database == postgres ]] || psql -U "$user" -c "create database \"$database\"" postgres
  for script in /docker-entrypoint-initdb.d/*.sql; do
    psql -v ON_ERROR_STOP=1 -U "$user" -f "$script" "$database"
  done
  pg_ctl -w stop
fi
exec "$@"
