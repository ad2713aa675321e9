#!/bin/sh
# Runs in a PostgreSQL container after its start, and rebuilds the indexes that were sorted with another C library or ICU.
# Prints 'failed' if such indexes remain. Fails if the server has not started. DESIGN.md explains the rules.
set -u
[ -n "${PGDATA:-}" ] && command -v psql > /dev/null || exit 0
max_parallel=8

is_ready() {
    [ -e "$PGDATA/postmaster.pid" ] && PGPORT=$(sed -n 4p "$PGDATA/postmaster.pid") PGHOST=$(sed -n 5p "$PGDATA/postmaster.pid") &&
        export PGHOST="${PGHOST:-localhost}" PGPORT && pg_isready -q -d template1
}

# The application connects as soon as the server is ready, so the first waits are short.
attempt=0
until is_ready; do
    attempt=$((attempt + 1))
    [ $attempt -lt 200 ] || [ -e "$PGDATA/PG_VERSION" ] || exit 0
    [ $attempt -lt 2000 ] || exit 1
    if [ $attempt -lt 100 ]; then sleep 0.1; else sleep 1; fi
done

# PostgreSQL records no version before release 15, or with musl. The file covers those cases.
library=$(getconf GNU_LIBC_VERSION 2> /dev/null || echo other) record=$PGDATA/pryvd.libc is_other_library=false
if [ -s "$record" ] && [ "$(cat "$record")" != "$library" ]; then
    # A return to the earlier image must also rebuild, because some indexes may have the new order by then.
    is_other_library=true
    echo changed > "$record"
fi

record_library() { [ "$(cat "$record" 2> /dev/null)" = "$library" ] || { echo "$library" > "$record" && chmod 644 "$record"; }; }

if [ "${PRYVD_ROLE:-}" = follower ]; then
    $is_other_library || record_library
    exit 0
fi

if [ -n "${REPLICA_PASSWORD:-}" ]; then
    PGUSER=pryvd_replication PGPASSWORD=$REPLICA_PASSWORD
else
    PGUSER=$(cat "${POSTGRES_USER_FILE:-}" 2> /dev/null || echo "${POSTGRES_USER:-postgres}")
    PGPASSWORD=$(cat "${POSTGRES_PASSWORD_FILE:-}" 2> /dev/null || printf %s "${POSTGRES_PASSWORD:-}")
fi
export PGUSER PGPASSWORD PGAPPNAME=pryvd PGOPTIONS='-c synchronous_commit=local -c default_transaction_read_only=off
    -c statement_timeout=0 -c lock_timeout=0 -c role=none -c client_min_messages=error'

sql() { PGDATABASE=$1 psql -wXAtq -v ON_ERROR_STOP=1 -c "$2"; }

# A follower that is being promoted cannot write yet.
while [ "${PRYVD_ROLE:-}" = primary ] && [ "$(sql template1 'select pg_is_in_recovery()')" = t ]; do sleep 0.1; done

actual=null refresh=null
if [ "$(cut -d . -f 1 "$PGDATA/PG_VERSION")" -ge 15 ]; then
    actual='pg_database_collation_actual_version(oid)'
    refresh="update pg_database set datcollversion = $actual where datname = current_database()"
fi

# 100 is the database's default collation.
changed_collations="select array(
    select 100::oid from pg_database own, lateral (select to_jsonb(own) ->> 'datcollversion' as version) recorded
        where case when datname <> current_database() then false
            when version is null then $is_other_library and datcollate not in ('C', 'POSIX')
            else version is distinct from $actual end
    union select oid from pg_collation
        where case when oid not in (select refobjid from pg_depend where refclassid = 'pg_collation'::regclass) then false
            when collversion is null then $is_other_library and collprovider = 'c' and collcollate not in ('C', 'POSIX')
            else collversion is distinct from pg_collation_actual_version(oid) end)"

# One transaction first locks all affected tables, so that queries wait instead of missing rows. If it fails, the data still fits the
# earlier image. Expressions, jsonb, rows and ranges compare text without naming a collation in the index.
repair() {
    changed=$(sql "$1" "$changed_collations") || { ! $is_other_library; return; }
    [ "$changed" = '{}' ] || sql "$1" "do \$\$ declare
        indexes oid[] = array(select indexrelid from pg_index join pg_class on pg_class.oid = indexrelid
            where indexrelid >= 16384 and relkind = 'i' and relpersistence <> 't' and indisvalid
            and (indcollation::oid[] && '$changed' or indexprs is not null or indpred is not null
                or exists (select from pg_attribute join pg_type on pg_type.oid = atttypid
                    where attrelid = indexrelid and (typtype in ('c', 'r', 'm') or typname = 'jsonb'))));
        relation regclass;
    begin
        raise log 'pryvd: this image sorts text differently; rebuilding % indexes of %', cardinality(indexes), current_database();
        for attempt in 1 .. 5 loop
            begin
                for relation in select distinct indrelid from pg_index join pg_class on pg_class.oid = indrelid
                    where indexrelid = any (indexes) and relkind = 'r' loop
                    execute format('lock table only %s', relation);
                end loop;
                exit;
            exception when deadlock_detected then null;
            end;
        end loop;
        foreach relation in array indexes::regclass[] loop execute format('reindex index %s', relation); end loop;
        update pg_collation set collversion = pg_collation_actual_version(oid) where oid = any ('$changed') and oid <> 100;
        $refresh;
    end \$\$"
}

await_repairs() {
    for process in "$@"; do wait "$process" || has_failed=true; done
}

list='select datname from pg_database where datallowconn and datconnlimit <> -2 order by oid desc'
has_failed=false
databases=$(sql template1 "$list" || sql postgres "$list") || has_failed=$is_other_library
set --
while IFS= read -r database; do
    [ -n "$database" ] || continue
    repair "$database" &
    set -- "$@" $!
    [ $# -lt $max_parallel ] || { await_repairs "$@"; set --; }
done << END
$databases
END
await_repairs "$@"

if $has_failed; then
    # A server that was stopped meanwhile is checked at its next start.
    is_ready && echo failed
else
    record_library
fi
