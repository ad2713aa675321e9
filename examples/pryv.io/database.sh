#!/bin/sh
# PostgreSQL for one core. It needs no password, because it listens only on a socket in the core's folder, which only the core's
# system user can access.
set -eu
for newest in /usr/lib/postgresql/*/bin; do :; done
PATH="$newest:$PATH"
data="$PRYVD_DATA/db"
export PGHOST="$PRYVD_DATA" PGUSER=postgres

if [ "${1:-}" = ready ]; then
    exec pg_isready -q
fi
if [ ! -e "$data/PG_VERSION" ]; then
    rm -rf "$data" "$data.new"
    initdb -D "$data.new" -U postgres -A trust -k > /dev/null
    pg_ctl -D "$data.new" -w -o "-k '$PRYVD_DATA' -c listen_addresses=''" start > /dev/null
    createdb pryv
    pg_ctl -D "$data.new" -w -m fast stop > /dev/null
    mv "$data.new" "$data"
fi
chmod 700 "$PRYVD_DATA"
exec postgres -D "$data" -k "$PRYVD_DATA" -c listen_addresses=
