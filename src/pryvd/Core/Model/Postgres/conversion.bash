#!/bin/bash
# Converts a database to another major version of PostgreSQL. Daemon/Agent/Conversion/DESIGN.md explains the steps.
set -euo pipefail
shopt -s nullglob dotglob

# Both containers and the daemon share this folder. Only they can reach the sockets in it.
exchange=/var/lib/pryvd-conversion
new=/var/lib/pryvd-converted
old_port=5001
new_port=5002

action=$1
shift
options=("$@")
mapfile -t program <<< "${CONVERSION_PROGRAM:-}"
as_owner=()
if ((EUID == 0)); then
    if hash gosu 2> /dev/null; then as_owner=(gosu postgres); else as_owner=(su-exec postgres); fi
fi

unset PGHOST PGHOSTADDR PGPORT PGUSER PGDATABASE PGSERVICE PGSSLMODE PGCLIENTENCODING
export PGAPPNAME=pryvd PGOPTIONS='-c synchronous_commit=local -c default_transaction_read_only=off -c statement_timeout=0
    -c lock_timeout=0 -c idle_in_transaction_session_timeout=0 -c role=none -c log_statement=none -c client_min_messages=warning'

# Neither server has clients or background jobs, so no row changes between the dump and the counts.
private=(-c listen_addresses= -c "unix_socket_directories=$exchange" -c unix_socket_group= -c "hba_file=$exchange/hba.conf"
    -c ssl=off -c logging_collector=off -c autovacuum=off -c max_worker_processes=0 -c synchronous_standby_names= -c archive_command=)

log() { echo "pryvd: $*" >&2; }
step() { log "$1" && echo "$1" > "$exchange/step"; }
sql() { PGDATABASE=$1 psql -wXAtq -v ON_ERROR_STOP=1 <<< "$2"; }
on_old() { PGHOST=$exchange PGPORT=$old_port "$@"; }
on_new() { PGHOST=$exchange PGPORT=$new_port "$@"; }
databases() { sql template1 'select datname from pg_database where datallowconn and datconnlimit <> -2 order by datname::text collate "C"'; }

fail() {
    log "$1"
    [[ -e $exchange/failure ]] || echo "$1" > "$exchange/failure"
    exit 1
}

# Fails with the first error in the log $2. The lines after it may quote rows.
fail_with() {
    cat "$2" >&2
    fail "$1: $(grep -m 1 -oE '(ERROR|FATAL|error): .*' "$2" | sed -E 's/^[A-Za-z]+: +//' || tail -n 1 "$2")"
}

# Connects as the first of the usual superusers that can log in.
choose_user() {
    local creator
    creator=$(cat "${POSTGRES_USER_FILE:-}" 2> /dev/null || echo "${POSTGRES_USER:-postgres}")
    for PGUSER in "$creator" pryvd_replication postgres; do
        export PGUSER
        [[ $(sql template1 'show is_superuser' 2> /dev/null) != on ]] || return 0
    done
    return 1
}

# Prints what the database needs of a new image, and what a dump would lose.
list_needs() {
    local names database
    [[ ! -L $PGDATA/pg_wal ]] && ! grep -qE " $PGDATA/(pg_wal|base|global) " /proc/self/mountinfo ||
        echo 'obstacle its files are spread over several volumes. Move them into one'
    sql template1 "select 'setting ' || name from pg_settings
            where strpos(sourcefile, current_setting('data_directory')) = 1 and name !~ '[.]'
        union all select format('obstacle the tablespace %I is outside the data directory. Move its tables, and drop it', spcname)
            from pg_tablespace where pg_tablespace_location(oid) like '/%'
        union all select format('obstacle the database %I allows no connections. Allow them, or drop it', datname)
            from pg_database where not datallowconn and datname <> 'template0' and datconnlimit <> -2
        union all select format('obstacle the transaction %L is prepared. Commit it, or roll it back', gid) from pg_prepared_xacts
        union all select format('obstacle the subscription %I would lose its position. Drop it first', subname) from pg_subscription
        union all select format('obstacle the replication slot %I would be lost. Drop it first', slot_name)
            from pg_replication_slots where not temporary and slot_name !~ '^pryvd_[0-9]$'"
    names=$(databases)
    while IFS= read -r database; do
        sql "$database" "select case extname when 'timescaledb' then 'obstacle TimescaleDB needs its own procedure'
            else 'extension ' || extname end from pg_extension"
    done <<< "$names"
}

require_needs() {
    local kind name offered
    offered=$'\n'$(on_new sql template1 "select 'extension ' || name from pg_available_extensions
        union all select 'setting ' || name from pg_settings")$'\n'
    while read -r kind name; do
        [[ $kind != obstacle ]] || fail "$name"
        [[ $offered != *$'\n'"$kind $name"$'\n'* ]] || continue
        [[ $kind != setting ]] || fail "the new version has no setting $name. Remove it from postgresql.conf, or with ALTER SYSTEM RESET"
        fail "the new image lacks the extension $name"
    done < "$exchange/needs"
}

# initdb refuses a Unix user without a name, as with 'user: 1000:1000'. The official images have nss_wrapper for that.
create_cluster() (
    ((EUID != 0)) || chown postgres "$new"
    if ! id -un &> /dev/null; then
        echo "postgres:x:$EUID:$(id -g)::/:/bin/false" > "$exchange/passwd"
        echo "postgres:x:$(id -g):" > "$exchange/group"
        export LD_PRELOAD=libnss_wrapper.so NSS_WRAPPER_PASSWD=$exchange/passwd NSS_WRAPPER_GROUP=$exchange/group
    fi
    "${as_owner[@]}" initdb --no-sync --auth=trust -U "$PGUSER" "$@" "$new" &> "$exchange/initdb.log" ||
        fail_with 'the new database could not be created' "$exchange/initdb.log"
)

# The folder is flushed as a whole at the end, and is discarded after a crash.
start_new() {
    PGDATA=$new "$@" "${private[@]}" -c port=$new_port -c "data_directory=$new" -c fsync=off -c full_page_writes=off \
        -c wal_level=minimal -c max_wal_senders=0 -c archive_mode=off -c max_wal_size=256MB &> "$exchange/server.log" &
    server=$!
    until on_new pg_isready -q -U postgres -d template1; do
        kill -0 $server 2> /dev/null || fail_with 'the new server does not start' "$exchange/server.log"
        sleep 0.1
    done
}

stop_new() { kill -INT "$(head -n 1 "$new/postmaster.pid")" && wait "$server"; }

# The configuration and the user's own files, such as certificates.
copy_other_files() {
    local entry
    for entry in "$PGDATA"/*; do
        case ${entry##*/} in
        *.conf) cp -pL "$entry" "$new" ;;
        base | global | pg_* | PG_VERSION | postmaster.* | backup_* | tablespace_map* | *.signal | current_logfiles | pryvd[.-]*) ;;
        *) cp -a "$entry" "$new" ;;
        esac
    done
}

# initdb has created the first superuser, which the dump would drop and create. bash reads no further than the line's end.
skip_first_superuser() {
    local line
    while IFS= read -r line && [[ $line != "CREATE ROLE $1;" ]]; do
        [[ $line == "DROP ROLE IF EXISTS $1;" ]] || printf '%s\n' "$line"
    done
    cat
}

# An extension fills its own tables, and its new version may have other rows.
count_rows() {
    local names database
    names=$(databases)
    sql template1 "select 'the roles: ' || count(*) from pg_authid where oid >= 16384"
    while IFS= read -r database; do
        [[ $database != postgres ]] || grep -qx postgres "$exchange/databases" || continue
        sql "$database" "set search_path = '';
            select format('select %L || count(*) from only %s', format('%s in %I: ', c.oid::regclass, current_database()), c.oid::regclass)
            from pg_class c where c.oid = 'pg_largeobject_metadata'::regclass or (relkind = 'r' and relpersistence <> 't' and c.oid >= 16384
                and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e'))
            order by c.oid::regclass::text collate \"C\" \\gexec"
    done <<< "$names"
}

compare_rows() {
    local counter difference
    (on_old count_rows > "$exchange/old.counts") &
    counter=$!
    on_new count_rows > "$exchange/new.counts"
    wait $counter
    difference=$(sort "$exchange"/{old,new}.counts | uniq -u | sed -n 1p)
    [[ -z $difference ]] || fail "the old and the new database differ in the rows of ${difference%: *}"
}

# Runs in the database's own container, while it still serves.
describe() {
    local pid_file
    mapfile -t pid_file < "$PGDATA/postmaster.pid"
    PGPASSWORD=$(cat "${POSTGRES_PASSWORD_FILE:-}" 2> /dev/null || printf %s "${POSTGRES_PASSWORD:-}")
    export PGHOST=${pid_file[4]:-localhost} PGPORT=${pid_file[3]} PGPASSWORD
    choose_user
    list_needs
}

# Runs in the new image, without any data.
check() {
    export PGUSER=postgres
    create_cluster --locale=C
    start_new "${as_owner[@]}" postgres
    require_needs
}

# Runs the old server in the old image. It gets the image's entry point, which may write its configuration.
serve() {
    local replica=()
    # Process ids repeat in a new container, so the lock file of the previous one may look valid.
    rm -f "$PGDATA/postmaster.pid"
    if [[ -n ${REPLICA_STATE:-} ]]; then
        ((EUID != 0)) || find "$PGDATA" "$REPLICA_STATE" ! -user postgres -exec chown -h postgres {} + || true
        chmod 700 "$PGDATA" || true
        [[ ! -e $REPLICA_STATE/replay-until ]] || bash "$PRYVD_FILES/pryvd-postgres.sh" replay "${options[@]}"
        # A replica that has just become the primary must replay all its WAL first.
        [[ ! -e $PGDATA/standby.signal ]] || mv "$PGDATA"/{standby,recovery}.signal
        # If the conversion fails, the followers and the archive continue with this WAL.
        replica=(-c hot_standby=off -c restore_command=false -c archive_mode=on -c wal_level=logical -c wal_log_hints=on -c wal_keep_size=1TB)
    fi
    [[ ! -e $PGDATA/standby.signal ]] || fail 'it follows another server. Upgrade that one, and copy it again'
    exec "${program[@]}" "${options[@]}" "${private[@]}" -c port=$old_port -c "data_directory=$PGDATA" "${replica[@]}"
}

# Runs in the new image, because its pg_dumpall writes what its server understands.
load() {
    local settings owner database
    step 'starting the old server'
    until on_old pg_isready -q -U postgres -d template1; do sleep 0.1; done
    on_old choose_user || fail 'neither POSTGRES_USER nor postgres is a superuser that can log in'
    on_old list_needs > "$exchange/needs"
    on_old databases > "$exchange/databases"
    on_old sql template1 "select unnest(array_remove(array['--encoding=' || pg_encoding_to_char(encoding),
            '--lc-collate=' || datcollate, '--lc-ctype=' || datctype,
            '--wal-segsize=' || pg_size_bytes(current_setting('wal_segment_size')) / 1048576,
            case when current_setting('data_checksums')::bool then '--data-checksums' end,
            '--locale-provider=' || provider, '--' || provider || '-locale=' || coalesce(own ->> 'datlocale', own ->> 'daticulocale')], null))
        from pg_database, to_jsonb(pg_database) own,
            lateral (select case own ->> 'datlocprovider' when 'i' then 'icu' when 'b' then 'builtin' end as provider) chosen
        where datname = 'template0'" > "$exchange/settings"
    mapfile -t settings < "$exchange/settings"

    step 'creating the new database'
    owner=$(on_old sql template1 'select quote_ident(rolname) from pg_authid where oid = 10')
    PGUSER=$(on_old sql template1 'select rolname from pg_authid where oid = 10')
    create_cluster "${settings[@]}"
    copy_other_files
    start_new "${program[@]}" "${options[@]}"
    require_needs

    step 'copying the roles and databases'
    { on_old pg_dumpall -w --clean --if-exists -l template1 | skip_first_superuser "$owner" |
        on_new psql -wXq -v ON_ERROR_STOP=1 -d postgres > /dev/null; } 2> "$exchange/load.log" ||
        fail_with 'the dump could not be loaded' "$exchange/load.log"

    step 'comparing the row counts'
    compare_rows

    step 'analyzing the tables'
    while IFS= read -r database; do on_new sql "$database" analyze; done < "$exchange/databases"

    step 'flushing the new files'
    stop_new
    "${as_owner[@]}" initdb --sync-only "$new" > /dev/null
}

# Gives a command that fails unexpectedly a message too.
report_errors() {
    local code=$?
    exec 2>&3
    ((code == 0)) || [[ -e $exchange/failure ]] || fail_with 'a command has failed' "$exchange/errors.log"
    cat "$exchange/errors.log" >&2
}

if [[ $action == check || $action == load ]]; then
    exec 3>&2 2>> "$exchange/errors.log"
    trap report_errors EXIT
fi
"$action"
