
# ---- Before the server starts

# This script never deletes data. The daemon sets the data folder aside, and starts the replica with an empty one.
replace() {
    # A copy that has never streamed has nothing of its own, and repeated attempts must not fill the disk.
    [[ ! -e $state/unused ]] || { record copying && fail "$1. The database is copied again."; }
    record replace "$1"
    fail "$1. The data is set aside, and copied from the primary again."
}

# During a major upgrade, the primary may have another version, from which nothing can be copied.
await_primary() {
    until [[ $(sql_primary "select current_setting('server_version_num')::int / 10000") == "$version" ]] && primary_timeline; do sleep 1; done
}

# The user may mount configuration into the data directory. A volume for one of PostgreSQL's own folders holds data instead.
find_mounts() {
    local path
    mounts=$'\n'
    while read -r _ _ _ _ path _; do
        printf -v path %b "$path"
        [[ $path == "$PGDATA"/* ]] || continue
        [[ ! -d $path || ! ${path#"$PGDATA"/} =~ ^(pg_|base|global) ]] || path+=/
        mounts+=$path$'\n'
    done < /proc/self/mountinfo
}

is_mounted() { [[ $mounts == *$'\n'"$1"$'\n'* ]]; }
has_mounts() { [[ $mounts == *$'\n'"$1"/* ]]; }

# Runs a command for each entry of the folder $1 that is neither mounted nor needed for a mount.
each_unmounted() {
    local entry
    for entry in "$1"/*; do
        if is_mounted "$entry"; then
            continue
        elif has_mounts "$entry"; then
            each_unmounted "$entry" "${@:2}"
        else
            "${@:2}" "$entry"
        fi
    done
}

move_around_mounts() {
    local entry target
    for entry in "$1"/*; do
        target=$2/${entry##*/}
        if is_mounted "$target"; then
            continue
        elif has_mounts "$target"; then
            move_around_mounts "$entry" "$target"
        else
            mv "$entry" "$target"
        fi
    done
}

copy_primary() {
    local mounts copy=$PGDATA
    await_primary > /dev/null
    refuse_tablespaces sql_primary
    find_mounts
    [[ ! -e $state/copying ]] || each_unmounted "${PGDATA:?}" rm -rf
    [[ -z $(each_unmounted "$PGDATA" echo) ]] || replace "$PGDATA contains files, but no database"
    log "copying the database from $(< "$run/primary")"
    forget joined
    record copying
    record unused
    rm -f "$state"/{rewinding,rewound}
    until [[ $(sql_primary "select count(*) from pg_replication_slots where slot_name = '$name' and not active") == 1 ]]; do sleep 1; done
    # pg_basebackup needs an empty folder.
    ! has_mounts "$PGDATA" || copy=$PGDATA/pryvd-copy
    record copied
    client pg_basebackup -d "$(primary)" -D "$copy" -c fast -S "$name" --no-manifest
    if [[ $copy != "$PGDATA" ]]; then
        move_around_mounts "$copy" "$PGDATA"
        rm -rf "$copy"
        sync -f "$PGDATA"
    fi
    touch "$PGDATA/standby.signal"
    sync "$PGDATA"
    forget stalled
    forget copying
}

# Starts a server without a TCP port, and sets $server.
start_privately() {
    postgres "${options[@]}" -c listen_addresses= "$@" &
    server=$!
    until is_accepting "$server"; do
        kill -0 "$server" 2> /dev/null || return 1
        sleep 0.2
    done
}

stop_privately() { kill -INT "$server" && wait "$server"; }

creator_name() { if [[ -r ${POSTGRES_USER_FILE:-} ]]; then cat "$POSTGRES_USER_FILE"; else echo "${POSTGRES_USER:-postgres}"; fi; }

creator_password() {
    if [[ -r ${POSTGRES_PASSWORD_FILE:-} ]]; then cat "$POSTGRES_PASSWORD_FILE"; else printf %s "${POSTGRES_PASSWORD:-}"; fi
}

# Runs statements as the superuser that the image has created.
sql_as_creator() { PGUSER=$(creator_name) PGPASSWORD=$(creator_password) psql -wXAtq -v ON_ERROR_STOP=1 -d template1 <<< "$1"; }

# These settings keep the WAL that the followers and the archive still need.
offline_settings=(-c synchronous_commit=local -c default_transaction_read_only=off -c log_statement=none
    -c archive_mode=on -c archive_command= -c wal_level=logical -c wal_log_hints=on -c wal_keep_size=1TB)

# Runs statements while the server is stopped, after a crash recovery if one is needed.
sql_offline() {
    local server
    # The single-user mode needs no role, but refuses a Unix user without a name, as with 'user: 1000:1000'.
    if id -un &> /dev/null; then
        postgres --single "${options[@]}" "${offline_settings[@]}" -c exit_on_error=on postgres <<< "$1" > /dev/null ||
            postgres --single "${options[@]}" "${offline_settings[@]}" -c exit_on_error=on template1 <<< "$1" > /dev/null
        return
    fi
    put "$run/private_hba.conf" 'local all all trust'
    start_privately "${offline_settings[@]}" -c "hba_file=$run/private_hba.conf" -c "unix_socket_directories=$run" -c unix_socket_permissions=0700
    [[ -z $1 ]] || here sql_as_creator "$1"
    stop_privately
}

# If the primary is damaged too, this replica may have the only good copy of that page.
may_replace_damaged() {
    [[ -e $state/damaged && $(sql_primary "select not pg_is_in_recovery() and pg_stat_file('$state/damaged', true) is null") == t ]]
}

# Whether this replica may have acknowledged commits that the primary on the timeline $1 lacks. $2 describes that primary.
has_unique_commits() {
    local series is_lossless history own fork
    IFS='|' read -rd '' series is_lossless history <<< "$2"
    history=${history%$'\n'} own=$(own_timeline)
    # A restore has kept the data that it replaced.
    has "$PGDATA/pryvd.series" "$series" || return 1
    if ((own == $1)); then
        # A primary that has gone back in time may have used the number of this timeline again.
        [[ -n $history ]] && ! has "$PGDATA/pg_wal/$(printf %08X "$own").history" "$history"
        return
    fi
    [[ $is_lossless != t || ${history##*$'\n'} != "$own"$'\t'* ]] || return 1
    fork=$(awk -v own="$own" '$1 == own { print $2 }' <<< "$history")
    [[ -z $fork ]] || (($(bytes "$(control 'Latest checkpoint location')") > $(bytes "$fork"))) ||
        grep -qE 'desc: (COMMIT|PREPARE)' <(pg_waldump -p "$PGDATA/pg_wal" -t "$own" -s "$fork" -r Transaction 2> /dev/null)
}

rewind() {
    local timeline origin database file has_crashed=''
    timeline=$(await_primary)
    origin=$(sql_primary "select pg_read_file('pryvd.series', 0, 36, true), not pg_stat_file('$state/lossless', true) is null,
        pg_read_file('pg_wal/$(printf %08X "$timeline").history', 0, 1 << 24, true)")
    if [[ ! -e $state/unused ]] && has_unique_commits "$timeline" "$origin"; then
        record unique-commits
        replace 'the replica has commits that the primary lacks'
    fi
    ! may_replace_damaged || { forget damaged-in-backup && forget damaged && replace 'the replica has a damaged page'; }
    [[ $(sql_primary 'select system_identifier from pg_control_system()') == "$(control 'Database system identifier')" ]] ||
        replace 'the primary has another database'
    [[ ! -e $state/rewound ]] || replace 'the replica does not catch up after a rewind'
    ((timeline > $(control "Latest checkpoint's TimeLineID") && timeline > $(control "Min recovery ending loc's timeline"))) ||
        replace 'the replica cannot catch up with the WAL that the primary has'

    # Before PostgreSQL 16, pg_rewind sees the new timeline only after a checkpoint.
    sql_primary checkpoint
    database=$(sql_primary 'select current_database()')
    # pg_rewind deletes these segments, and the new primary may lack them.
    for file in "$PGDATA"/pg_wal/archive_status/*.ready; do
        file=$(basename "$file" .ready)
        [[ ! -e $PGDATA/pg_wal/$file ]] || spool "$PGDATA/pg_wal/$file" "$file"
    done
    # After an interrupted rewind, the whole database must be copied again. A stop therefore waits for it.
    trap '' TERM
    forget joined
    record rewinding
    # The slots of a former primary would retain WAL, and would return at an old position with its next promotion.
    rm -rf "$PGDATA"/{standby,recovery}.signal "$PGDATA"/pg_replslot/*
    is_shut_down || has_crashed=1
    [[ -z $has_crashed ]] || sql_offline ''
    client pg_rewind -D "$PGDATA" --source-server="$(primary) dbname=$database" --no-ensure-shutdown || replace 'pg_rewind failed'
    # Crash recovery has written WAL that the primary lacks. pg_rewind overlooks that if it lies before the promotion.
    [[ -z $has_crashed || -e $PGDATA/backup_label ]] || replace 'the data is older than the last failover'
    touch "$PGDATA/standby.signal"
    sync "$PGDATA"
    record rewound
    forget stalled
    forget rewinding
    trap - TERM
}

prepare_follower() {
    if [[ -e $state/version && ! -e $state/copying ]] && ! has "$state/version" "$version"; then
        await_primary > /dev/null
        record replace "the data is of PostgreSQL $(< "$state/version")"
        fail 'the data is of another major version. It is set aside, and copied from the primary again.'
    fi
    [[ ! -e $state/rewinding || -e $state/copying ]] || replace 'a rewind was interrupted'
    if [[ ! -s $PGDATA/PG_VERSION || -e $state/copying ]]; then
        copy_primary
    elif [[ ! -e $PGDATA/standby.signal || -e $state/stalled ]] || may_replace_damaged; then
        rewind
    fi
}
