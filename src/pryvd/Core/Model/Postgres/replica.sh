#!/bin/bash
# The entry point and the hooks of a PostgreSQL replica in the user's own image. DESIGN.md explains the rules.
set -euo pipefail
shopt -s nullglob dotglob

# This comes first, so that a check does not parse the whole script twice.
as_owner=()
if ((EUID == 0)); then
    if hash gosu 2> /dev/null; then as_owner=(gosu postgres); else as_owner=(su-exec postgres); fi
    [[ $1 == start || $1 == backup ]] || exec "${as_owner[@]}" bash "$0" "$@"
fi

role=${PRYVD_ROLE:-alone}
name=pryvd_${PRYVD_COPY:-0}
account=pryvd_replication
# $state survives a restart of the container and belongs to this replica alone. $run is empty at each start.
state=$REPLICA_STATE
run=$REPLICA_RUN
stall_seconds=30
follower_wait_seconds=10
session_seconds=30
limit_seconds=30
page_bytes=8192
# Has a row only while our role can log in, and changes with its password.
account_query="select md5(row(rolpassword, rolvaliduntil)::text) from pg_authid where rolname = '$account' and rolcanlogin and rolsuper"
create_account="do \$\$ begin if to_regrole('$account') is null then create role $account; end if; end \$\$;
    alter role $account superuser login;"
# The lines that ALTER SYSTEM must not leave behind. A command that really archives is the user's own.
own_settings='^(primary_conninfo|primary_slot_name|synchronous_standby_names|recovery_target[a-z_]*|promote_trigger_file) '
archive_off="^(archive_mode = 'off'|archive_command = '(/bin/)?(true)?')\$"

log() { echo "pryvd: $*" >&2; }
fail() { log "$@"; exit 1; }
has() { [[ -e $1 && $(< "$1") == "$2" ]]; }
put() { printf '%s\n' "$2" > "$1.$$" && mv "$1.$$" "$1"; }
record() { put "$state/$1" "${2:-}" && sync "$state/$1" "$state"; }
forget() { rm -f "$state/$1" && sync "$state"; }
control() { LC_ALL=C pg_controldata | sed -n "s/^$1: *//p"; }
is_shut_down() { [[ $(control 'Database cluster state') == 'shut down'* ]]; }
lock() { exec 9> "$run/lock" && flock 9; }

bytes() {
    local position numbers=()
    for position; do numbers+=($(((0x${position%/*} << 32) + 0x${position#*/}))); done
    echo "${numbers[@]}"
}

# Our own statements must not wait for a follower, and must not depend on the defaults of the user's sessions.
client() {
    PGUSER=$account PGPASSWORD=$REPLICA_PASSWORD PGDATABASE=postgres PGCONNECT_TIMEOUT=3 \
        PGOPTIONS='-c synchronous_commit=local -c default_transaction_read_only=off -c default_transaction_isolation=read\ committed
            -c statement_timeout=0 -c idle_session_timeout=0 -c log_statement=none -c log_min_duration_statement=-1
            -c search_path=pg_catalog -c role=none -c lock_timeout=0 -c idle_in_transaction_session_timeout=0
            -c session_preload_libraries= -c local_preload_libraries=' "$@"
}

here() {
    local pid_file
    mapfile -t pid_file < "$PGDATA/postmaster.pid"
    PGHOST=${pid_file[4]:-} PGPORT=${pid_file[3]:-} client "$@"
}

# The application may have taken all of max_connections. A replication connection counts towards max_wal_senders instead.
# The database 'postgres' may have been dropped or closed.
sql() {
    local target
    for target in postgres replication=database template1; do
        here psql -XAtq -v ON_ERROR_STOP=1 -d "$target" <<< "$1" && return
        (($? == 2)) || return 1
    done
    return 1
}

# Asks the session that 'watch' keeps open. Fails if there is none, or if it is busy or silent.
ask_session() {
    local request=$BASHPID.$RANDOM$RANDOM line rows='' has_begun=''
    [[ -p $run/answers ]] || return 1
    # Opening a pipe in both directions never blocks. Descriptor 6 only reads, so it ends when psql does.
    # shellcheck disable=SC2094
    exec 8<> "$run/queries" 7<> "$run/answers" 6< "$run/answers" 7>&-
    flock -n 8 || return 1
    printf '\\echo begin %s \\\\ %s; \\echo end %s\n' "$request" "${1//$'\n'/ }" "$request" >&8
    # A hook that was killed may have left its answer in the pipe.
    while IFS= read -r -t 2 line <&6; do
        case $line in
        "begin $request") has_begun=1 rows='' ;;
        "end $request") [[ -n $has_begun ]] && printf %s "$rows" && return ;;
        *) rows+=$line$'\n' ;;
        esac
    done
    return 1
}

# Runs a frequent query that changes nothing. Call it in a subshell, whose end releases the session.
query() { ask_session "$1" || { exec 6<&- 8>&-; sql "$1"; }; }

primary() { echo "host=$(< "$run/primary") port=$(< "$run/port") keepalives_idle=5 keepalives_interval=2 keepalives_count=5"; }
sql_remote() { client psql -XAtq -d "$1" -c "$2" || { (($? == 2)) && client psql -XAtq -d "$1 dbname=template1" -c "$2"; }; }
sql_primary() { sql_remote "$(primary) ${2:-}" "$1"; }

# Fails unless the primary is reachable and has been promoted. $1 has further connection parameters.
primary_timeline() {
    local hex
    hex=$(sql_primary 'select left(pg_walfile_name(pg_current_wal_lsn()), 8)' "${1:-}") && echo $((0x$hex))
}

# A tablespace is outside the data directory, which is all that is copied again, backed up and restored. $1 runs the query.
refuse_tablespaces() {
    local names
    names=$("$1" "select string_agg(spcname, ', ') from pg_tablespace where pg_tablespace_location(oid) like '/%'")
    [[ -z $names ]] || fail "tablespaces are not supported. Move the tables of $names to pg_default, and run DROP TABLESPACE."
}

# Prints a setting as the user has configured it.
setting() { postgres -C "$1" "${options[@]}"; }

is_accepting() {
    local pid_file
    [[ -e $PGDATA/postmaster.pid ]] && mapfile -t pid_file < "$PGDATA/postmaster.pid" &&
        [[ ${pid_file[0]:-} == "$1" && ${pid_file[7]:-} == ready* ]]
}

# ---- Settings that follow the cluster's decisions

wanted_standbys() {
    if [[ -n ${PRYVD_SYNC_COPIES:-} ]]; then
        echo "ANY 1 (pryvd_${PRYVD_SYNC_COPIES// /, pryvd_})"
    elif [[ $REPLICA_WITHOUT_FOLLOWER == refuse && $role != alone ]]; then
        echo pryvd_nobody
    fi
}

# Succeeds if the file has changed.
write_role() {
    local text database='' slots=''
    [[ ! -e $run/syncs-slots ]] || database=' dbname=postgres'
    # PostgreSQL logs each change of primary_conninfo, so the password is in a file. The empty one hides the user's PGPASSWORD.
    has "$run/pgpass" "*:*:*:*:$REPLICA_PASSWORD" || put "$run/pgpass" "*:*:*:*:$REPLICA_PASSWORD"
    text="synchronous_standby_names = '$1'
primary_slot_name = '$name'
primary_conninfo = '$(primary) user=$account password='''' passfile=$run/pgpass application_name=$name connect_timeout=3$database'"
    if [[ -e $run/syncs-slots ]]; then
        # A logical client must not get ahead of a follower that may be promoted.
        [[ ! $1 =~ \((.*)\) ]] || slots=${BASH_REMATCH[1]}
        text+=$'\n'"synchronized_standby_slots = '$slots'"
    fi
    ! has "$run/role.conf" "$text" && put "$run/role.conf" "$text"
}

# Succeeds if the user's rules have changed. Relative names of other files must keep their meaning in the copy.
write_access() {
    local file rules
    file=$(< "$run/hba_file")
    rules=$(< "$file") && ! has "$run/user_hba.conf" "$rules" || return 1
    put "$run/pg_hba.conf" "local all,replication $account trust
host all,replication $account all scram-sha-256
$(sed -E -e "s#(^|[[:space:],])@([^/[:space:]])#\1@${file%/*}/\2#g" \
        -e "s#^([[:space:]]*include(_if_exists|_dir)?[[:space:]]+\"?)([^/\"[:space:]])#\1${file%/*}/\3#" <<< "$rules")" &&
        put "$run/user_hba.conf" "$rules"
}

# Succeeds if the file of ALTER SYSTEM had settings that override ours.
reset_own_settings() {
    local file=$PGDATA/postgresql.auto.conf line kept='' has_own=''
    [[ -e $file ]] || return 1
    while IFS= read -r line || [[ -n $line ]]; do
        if [[ $line =~ $own_settings ]] || { [[ $line =~ $archive_off ]] && ! has_archive_command; }; then
            has_own=1
        else
            kept+=$line$'\n'
        fi
    done < "$file"
    [[ -n $has_own ]] && put "$file" "${kept%$'\n'}" && sync "$file"
}

# The user may have turned off a command of their own that fails, and would keep all WAL if it ran again.
has_archive_command() {
    [[ ${options[*]} == *archive_command* ]] ||
        grep -qsE '^[[:space:]]*archive_command' "$PGDATA/postgresql.conf" "$(setting config_file)"
}

# A quarter of the space that WAL could use, rounded down to a power of two so that it rarely changes.
write_limit() {
    local free used limit=64
    free=$(($(stat -f -c '%a * %S' "$PGDATA") >> 20))
    used=$(du -sm "$PGDATA/pg_wal/" 2> /dev/null | cut -f 1) || true
    while ((limit * 8 <= free + ${used:-0})); do limit=$((limit * 2)); done
    ! has "$run/limit.conf" "max_slot_wal_keep_size = ${limit}MB" && put "$run/limit.conf" "max_slot_wal_keep_size = ${limit}MB"
}

# Hooks may overtake each other, so a decision that is older than the applied one is refused.
apply_decision() {
    local epoch=0 index=0
    lock
    [[ ! -e $run/decision ]] || read -r epoch index < "$run/decision"
    [[ $epoch != "$PRYVD_EPOCH" ]] || ((PRYVD_SYNC_INDEX >= index)) || fail 'a newer decision is already in effect'
    has "$run/decision" "$PRYVD_EPOCH $PRYVD_SYNC_INDEX" || put "$run/decision" "$PRYVD_EPOCH $PRYVD_SYNC_INDEX"
    has "$run/term" "$PRYVD_PRIMARY_TERM" || put "$run/term" "$PRYVD_PRIMARY_TERM"

    # A follower of a dead primary disconnects, so that it acknowledges nothing beyond the position that it reports.
    local address=${PRYVD_PRIMARY_ADDRESS:-/no-primary} standbys=pryvd_nobody
    [[ $role == follower && -z $PRYVD_PRIMARY_DEAD ]] || address=/no-primary
    [[ $role == follower ]] || standbys=$(wanted_standbys)
    has "$run/primary" "$address" || put "$run/primary" "$address"
    [[ -e $run/prepared ]] || fail 'the data is being prepared'
    if write_role "$standbys" || [[ -e $run/reload ]]; then
        touch "$run/reload"
        rm -f "$run/settled"
        pg_ctl -s reload
        rm "$run/reload"
    fi
}

maintain_slots() {
    sql "select pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name ~ '^pryvd_[0-9]$' and not active
            and (wal_status = 'lost' or slot_type <> 'physical' or strpos('$PRYVD_FOLLOWER_COPIES', right(slot_name, 1)) = 0);
        select pg_create_physical_replication_slot('pryvd_' || copy, true)
            from unnest(string_to_array('$PRYVD_FOLLOWER_COPIES', ' ')) copy
            where 'pryvd_' || copy not in (select slot_name from pg_replication_slots)" > /dev/null
}

# ---- Hooks

# The position confirms to the cluster that commits wait for exactly the followers that it has chosen.
primary_position() {
    local answer position is_applied is_idle slots copies=${PRYVD_SYNC_COPIES// /} ask=query
    # Only a new connection proves that the postmaster has told all of its processes about a change.
    [[ -e $run/settled ]] || ask=sql
    answer=$($ask "select pg_current_wal_flush_lsn(),
        current_setting('synchronous_standby_names') = '$(wanted_standbys)' and not exists
            (select from pg_stat_replication where sync_priority > 0 and application_name !~ '^pryvd_[x$copies]$'),
        exists (select from pg_stat_activity where wait_event in ('CheckpointerMain', 'CheckpointWriteDelay')),
        (select string_agg(right(slot_name, 1), ' ' order by slot_name) from pg_replication_slots
            where slot_name ~ '^pryvd_[0-9]$' and wal_status <> 'lost' and slot_type = 'physical')")
    IFS='|' read -r position is_applied is_idle slots <<< "$answer"
    has "$state/followers" "$PRYVD_PRIMARY_TERM|$PRYVD_SYNC_ADDRESSES" || record followers "$PRYVD_PRIMARY_TERM|$PRYVD_SYNC_ADDRESSES"
    [[ $slots == "$PRYVD_FOLLOWER_COPIES" ]] || maintain_slots
    if ! has "$run/password" "$REPLICA_PASSWORD"; then
        sql "set password_encryption = 'scram-sha-256'; alter role $account password '$REPLICA_PASSWORD' valid until 'infinity'"
        put "$run/account" "$(sql "$account_query")"
        put "$run/password" "$REPLICA_PASSWORD"
    fi
    if [[ $is_applied != t ]]; then
        reset_own_settings || true
        pg_ctl -s reload
        fail 'the synchronous followers are being changed'
    fi
    if [[ ! -e $run/settled ]]; then
        # The checkpointer turns the wait on for all sessions, but reads no settings while it flushes files.
        [[ $is_idle != t ]] || touch "$run/settled"
        fail 'the synchronous followers are being changed'
    fi
    bytes "$position"
}

# Positions are comparable only among the followers that have streamed the timeline of the current primary.
has_joined() {
    local term timeline
    [[ -e $run/term ]] || return 1
    term=$(< "$run/term")
    ! has "$state/joined" "$term" || return 0
    timeline=$(sql "select received_tli from pg_stat_wal_receiver where status = 'streaming' and sender_host = '$(< "$run/primary")'
        and latest_end_lsn >= pg_last_wal_replay_lsn()") &&
        [[ -n $timeline && $timeline == "$(primary_timeline replication=database)" ]] &&
        forget unused && record joined "$term" && forget rewound
}

# Prints how far the WAL has been received, and how far it has been replayed.
follower_position() {
    local position='' attempt
    has_joined || fail 'this replica has not streamed from its primary yet'
    for attempt in 1 2 3 4 5; do
        # The received position is null until all local WAL has been replayed.
        position=$(query "select greatest(pg_last_wal_receive_lsn(), replayed), replayed from pg_last_wal_replay_lsn() replayed
            where pg_is_in_recovery() and pg_last_wal_receive_lsn() is not null
            and ('$PRYVD_PRIMARY_DEAD' = '' or not exists (select from pg_stat_wal_receiver))")
        [[ -z $position && -n $PRYVD_PRIMARY_DEAD ]] || break
        sleep "0.0$attempt"
    done
    [[ -n $position ]] || fail 'this replica is still replaying its WAL'
    bytes "${position%|*}" "${position#*|}"
}

promote() {
    touch "$run/promoted"
    forget joined
    [[ -e $PGDATA/standby.signal ]] || return 0
    # A reading transaction can block the replay of the remaining WAL.
    sql "select pg_terminate_backend(pid) from pg_stat_activity
        where backend_type = 'client backend' and usename <> '$account' and xact_start is not null" > /dev/null || true
    pg_ctl -s -w -t 3600 promote
}

check() {
    local is_follower rule="the image's script must end in 'exec docker-entrypoint.sh' with all its arguments"
    [[ -e $run/prepared ]] || fail "the data is being prepared${REPLICA_PROGRAM:+; if that never ends, $rule}"
    is_follower=$(query 'select pg_is_in_recovery()')
    [[ -z ${REPLICA_PROGRAM:-} || $(< "$PGDATA/postmaster.opts") == *"--config_file=$run/"* ]] || fail "the server lacks the settings of a replica; $rule"
    if [[ $role == follower ]]; then
        [[ $is_follower == t && -e $state/joined ]] || fail 'this replica has not streamed from its primary yet'
        [[ ! -e $run/blocked ]] || fail "this replica receives WAL, but has replayed none of it for $stall_seconds s"
    else
        [[ $is_follower == f ]] || fail 'this replica does not accept writes yet'
    fi
}

position() {
    apply_decision
    if [[ $role == follower ]]; then follower_position; else primary_position; fi
}

# The frequent actions end here, so that bash does not parse the rest for them.
if [[ $1 == check || $1 == position ]]; then
    umask 077
    "$1"
    exit
fi

# Does most of the work of the shutdown while the clients can still commit. A shutdown writes a checkpoint, and with archiving it
# also pads the current WAL segment and sends it to all followers. Filling the segment in small steps leaves little to pad.
demote() {
    sql "set statement_timeout = '8s'; checkpoint" || return 0
    sql "set statement_timeout = '4s';
        do \$\$ declare
            segment_bytes bigint = pg_size_bytes(current_setting('wal_segment_size'));
            reached pg_lsn = pg_current_wal_insert_lsn();
            goal pg_lsn = reached - (reached - '0/0') % segment_bytes + segment_bytes - pg_size_bytes('1MB');
        begin
            -- A logical client would receive the messages.
            if current_setting('archive_mode') = 'off' or exists (select from pg_replication_slots where slot_type = 'logical') then
                return;
            end if;
            while reached < goal loop
                reached = pg_logical_emit_message(true, 'pryvd', repeat(' ', 256 * 1024));
                commit;
                while exists (select from pg_stat_replication where sync_priority > 0 and write_lsn < reached) loop
                    perform pg_sleep(0.002);
                end loop;
            end loop;
        end \$\$" || true
}

# Writes a copy with the layout of the instance's data folder.
backup() {
    local folder path errors copy='' longest=''
    refuse_tablespaces sql
    while IFS='=' read -r folder path; do
        if [[ $PGDATA/ != "$path"/* ]]; then
            mkdir -p "$(dirname "$PRYVD_BACKUP/$folder")"
            cp -a "$path" "$PRYVD_BACKUP/$folder"
        elif ((${#path} > ${#longest})); then
            longest=$path copy=$PRYVD_BACKUP/$folder${PGDATA#"$path"}
        fi
    done <<< "$REPLICA_FOLDERS"
    mkdir -p "$copy"
    if ! errors=$(LC_ALL=C here pg_basebackup -D "$copy" -c fast --no-sync 2>&1); then
        # PostgreSQL's statistics do not count a single damaged page that a backup finds.
        [[ $errors != *'checksum error'* ]] || record damaged-in-backup
        fail "$errors"
    fi
    forget damaged-in-backup
    pg_verifybackup -q "$copy"
    # The daemon stores this position with the backup, which needs the archived WAL from there on.
    record backup-end "$(bytes "$(sed -n 's/.*"End-LSN": "\([^"]*\)".*/\1/p' "$copy/backup_manifest")")"
}

# Data that has gone back in time reuses the names of archived WAL, so it needs a series of its own in the archive.
begin_series() {
    cat /proc/sys/kernel/random/uuid > "$PGDATA/pryvd.series"
    sync "$PGDATA/pryvd.series" "$PGDATA"
}

# Tells the daemon the series of the data, and removes the files of another series.
publish_series() {
    ! cmp -s "$PGDATA/pryvd.series" "$state/series" || return 0
    rm -f "$REPLICA_ARCHIVE"/0* "$state/log-end"
    sync "$REPLICA_ARCHIVE"
    record series "$(< "$PGDATA/pryvd.series")"
}

# Makes all commits so far appear in the archive folder, and describes the end of the WAL for WalCoverage.cs.
# With REPLICA_UNLESS_IDLE, nothing happens unless another transaction has ended since the last time.
archive() {
    local answer ended now segment end size file switches='' deadline=$((SECONDS + 30))
    [[ $(sql 'show archive_command') == *' spool '* ]] || fail 'the configuration sets its own archive_mode or archive_command'
    [[ -z ${REPLICA_NEW_SERIES:-} ]] || { begin_series && publish_series; }
    # The WAL position would not do, because it also advances in an idle database.
    answer=$(sql 'select txid_snapshot_xmax(s) - (select count(*) from txid_snapshot_xip(s)),
        ceil(extract(epoch from clock_timestamp()))::bigint from txid_current_snapshot() s')
    IFS='|' read -r ended now <<< "$answer"
    if [[ -n ${REPLICA_UNLESS_IDLE:-} ]] && has "$run/archived" "$ended"; then return; fi
    # All counted commits precede the next whole second. Recovery to that time needs a commit after it.
    answer=$(sql "select pg_sleep_until(to_timestamp($now.001)), pg_logical_emit_message(true, 'pryvd', '') \\g /dev/null
        select file_name, file_offset + 1, setting from pg_walfile_name_offset(pg_current_wal_flush_lsn() - 1), pg_settings
        where name = 'wal_segment_size'")
    IFS='|' read -r segment end size <<< "$answer"
    spool_unfinished "$segment" "$end"
    file=$PGDATA/pg_wal/${segment:0:8}.history
    [[ ! -e $file ]] || switches=$(grep '^[0-9]' "$file" | tail -n 32 | cut -f 1,2)
    record log-end "$now $size $segment $end"$'\n'"$switches"
    put "$run/archived" $((ended + 1))
    for file in "$PGDATA"/pg_wal/archive_status/*.ready; do
        while [[ -e $file ]]; do
            ((SECONDS < deadline)) || fail "PostgreSQL has not archived $(basename "$file" .ready)"
            sleep 0.1
        done
    done
}

# If the daemon does not collect the files, new ones are dropped before they fill the disk.
may_spool() {
    [[ -e $REPLICA_ARCHIVE/.enabled ]] || return 1
    ! (($(du -sk "$REPLICA_ARCHIVE" | cut -f 1) * 4096 > $(stat -f -c '%a * %S' "$REPLICA_ARCHIVE")))
}

finish_spooled() {
    sync "$REPLICA_ARCHIVE/$1"
    mv "$REPLICA_ARCHIVE/$1" "$REPLICA_ARCHIVE/$2"
    sync "$REPLICA_ARCHIVE"
}

# PostgreSQL's archive_command.
spool() {
    may_spool || return 0
    # A shutdown waits for the last files, so they are not compressed.
    local file=$2.gz filter=(gzip -1)
    ! grep -qs ^stopping "$PGDATA/postmaster.pid" || file=$2.raw filter=(cat)
    "${filter[@]}" < "$1" > "$REPLICA_ARCHIVE/.partial"
    finish_spooled .partial "$file"
}

# Saves the new bytes of the segment that is being written as SEGMENT-END-FIRSTPAGE.gz. The names sort in the order of writing.
spool_unfinished() {
    local segment=$1 end=$2 history=${1:0:8}.history saved=0 page pieces=("$REPLICA_ARCHIVE/$1"-*.gz)
    may_spool || return 0
    if [[ -e $PGDATA/pg_wal/$history && ! -e $REPLICA_ARCHIVE/$history.gz ]]; then
        gzip -1 < "$PGDATA/pg_wal/$history" > "$REPLICA_ARCHIVE/.piece"
        finish_spooled .piece "$history.gz"
    fi
    ((${#pieces[@]} == 0)) || IFS=- read -r _ saved _ <<< "${pieces[-1]##*/}"
    page=$((10#$saved / page_bytes))
    head -c "$end" "$PGDATA/pg_wal/$segment" | tail -c +$((page * page_bytes + 1)) | gzip -1 > "$REPLICA_ARCHIVE/.piece"
    finish_spooled .piece "$(printf '%s-%010d-%d.gz' "$segment" "$end" $page)"
}

# PostgreSQL's restore_command.
unspool() {
    local file=$state/replay/$1 piece page pieces=("$state/replay/$1"-*.gz)
    if [[ -e $file.gz ]]; then
        gzip -dc "$file.gz" > "$2"
    elif [[ -e $file.raw ]]; then
        cp "$file.raw" "$2"
    else
        ((${#pieces[@]} > 0)) || exit 1
        head -c "$(control 'Bytes per WAL segment')" /dev/zero > "$2"
        for piece in "${pieces[@]}"; do
            page=${piece##*-}
            gzip -dc "$piece" | dd of="$2" bs=$page_bytes seek="${page%.gz}" conv=notrunc status=none
        done
    fi
}

# ---- Before the server starts

# This script never deletes data. The daemon sets the data folder aside, and starts the replica with an empty one.
replace() {
    # A copy that has never streamed has nothing of its own, and repeated attempts must not fill the disk.
    [[ ! -e $state/unused ]] || { record copying && fail "$1. The database is copied again."; }
    record replace "$1"
    fail "$1. The data is set aside, and copied from the primary again."
}

await_primary() {
    until primary_timeline; do sleep 1; done
}

copy_primary() {
    await_primary > /dev/null
    refuse_tablespaces sql_primary
    if [[ -e $state/copying ]]; then
        rm -rf "${PGDATA:?}"/*
    fi
    [[ -z $(ls -A "$PGDATA") ]] || replace "$PGDATA contains files, but no database"
    log "copying the database from $(< "$run/primary")"
    forget joined
    record copying
    record unused
    rm -f "$state"/{rewinding,rewound}
    until [[ $(sql_primary "select count(*) from pg_replication_slots where slot_name = '$name' and not active") == 1 ]]; do sleep 1; done
    client pg_basebackup -d "$(primary)" -D "$PGDATA" -c fast -S "$name" --no-manifest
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

# Runs statements as the superuser that the image has created.
sql_as_creator() {
    local user=${POSTGRES_USER:-postgres} password=${POSTGRES_PASSWORD:-}
    [[ ! -r ${POSTGRES_USER_FILE:-} ]] || user=$(< "$POSTGRES_USER_FILE")
    [[ ! -r ${POSTGRES_PASSWORD_FILE:-} ]] || password=$(< "$POSTGRES_PASSWORD_FILE")
    PGUSER=$user PGPASSWORD=$password psql -wXAtq -v ON_ERROR_STOP=1 -d template1 <<< "$1"
}

# Runs statements while the server is stopped, after a crash recovery if one is needed.
sql_offline() {
    local server settings=(-c synchronous_commit=local -c default_transaction_read_only=off -c log_statement=none
        -c archive_mode=on -c archive_command= -c wal_level=logical -c wal_log_hints=on -c wal_keep_size=1TB)
    # The single-user mode needs no role, but refuses a Unix user without a name, as with 'user: 1000:1000'.
    if id -un &> /dev/null; then
        postgres --single "${options[@]}" "${settings[@]}" -c exit_on_error=on postgres <<< "$1" > /dev/null ||
            postgres --single "${options[@]}" "${settings[@]}" -c exit_on_error=on template1 <<< "$1" > /dev/null
        return
    fi
    put "$run/private_hba.conf" 'local all all trust'
    start_privately "${settings[@]}" -c "hba_file=$run/private_hba.conf" -c "unix_socket_directories=$run" -c unix_socket_permissions=0700
    [[ -z $1 ]] || here sql_as_creator "$1"
    stop_privately
}

# If the primary is damaged too, this replica may have the only good copy of that page.
may_replace_damaged() {
    [[ -e $state/damaged && $(sql_primary "select not pg_is_in_recovery() and pg_stat_file('$state/damaged', true) is null") == t ]]
}

rewind() {
    local timeline database file has_crashed=''
    timeline=$(await_primary)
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
    rm -rf "$PGDATA/standby.signal" "$PGDATA"/pg_replslot/*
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
    [[ ! -e $state/followers ]] || forget followers
    [[ ! -e $state/rewinding || -e $state/copying ]] || replace 'a rewind was interrupted'
    if [[ ! -s $PGDATA/PG_VERSION || -e $state/copying ]]; then
        copy_primary
    elif [[ ! -e $PGDATA/standby.signal || -e $state/stalled ]] || may_replace_damaged; then
        rewind
    fi
}

# DROP DATABASE destroys the database before it commits, and a recovery to a time stops only at a commit. Prints the position at
# which a drop begins, if that lies between the last commit up to the time $1 (UTC) and the next commit.
find_drop() {
    local segment lowest=G has_commit=0 stop=''
    for segment in $(printf '%s\n' "$state"/replay/* | grep -oE '[0-9A-F]{24}' | sort -ru); do
        # An older timeline counts only below the segment in which the newer one begins.
        [[ $has_commit == 0 && ${segment:8} < $lowest ]] || continue
        (unspool "$segment" "$state/replay/$segment") || continue
        lowest=${segment:8}
        read -r has_commit stop < <(TZ=UTC pg_waldump "$state/replay/$segment" 2> /dev/null | awk -v limit="$1" -v later="$stop" '
            /desc: (COMMIT|ABORT)/ && match($0, /[0-9]+-[0-9]+-[0-9]+ [0-9:.]+/) {
                if (substr($0, RSTART, RLENGTH) > limit) { later = ""; exit }
                has_commit = 1; stop = ""
            }
            /desc: BACKUP_END/ { stop = "" }
            stop == "" && /desc: (INPLACE.* rel 1664\/0\/|DROP dir)/ && match($0, /lsn: [^,]+/) { stop = substr($0, RSTART + 5, RLENGTH - 5) }
            END { print has_commit + 0, (stop == "" ? later : stop) }')
        rm "$state/replay/$segment"
    done
    echo "$stop"
}

# Recovers a restored backup without listening, up to the time that the daemon has chosen.
replay() {
    local server moment drop history timeline recovery=(-c hot_standby=off -c archive_mode=off -c recovery_target_action=promote)
    moment=$(< "$state/replay-until")
    drop=$(find_drop "${moment%+00:00}000")
    if [[ -n $drop ]]; then
        recovery+=(-c "recovery_target_lsn=$drop" -c recovery_target_inclusive=off)
    else
        recovery+=(-c "recovery_target_time=$moment")
    fi
    [[ ! -e $PGDATA/backup_label ]] || touch "$PGDATA/recovery.signal"
    # By itself, PostgreSQL finds a timeline only if it has the history files of all earlier ones.
    timeline=$(control "Latest checkpoint's TimeLineID")
    for history in "$state"/replay/*.history.*; do
        history=${history##*/}
        ((0x${history:0:8} <= timeline)) || recovery+=(-c "recovery_target_timeline=$((0x${history:0:8}))")
    done
    start_privately "${recovery[@]}" -c "restore_command=bash $0 unspool %f %p" ||
        fail 'the archived WAL could not be replayed up to the requested time'
    stop_privately
    forget replay-until
}

# Whether the WAL of the newest local timeline reaches this position.
has_wal_until() {
    local start timeline history
    start=$(control 'Latest checkpoint location') timeline=$(control "Latest checkpoint's TimeLineID")
    # No checkpoint may have finished since the promotion.
    for history in "$PGDATA"/pg_wal/*.history; do
        if ((0x$(basename "$history" .history) > timeline)); then
            timeline=$((0x$(basename "$history" .history))) start=$(tail -n 1 "$history" | cut -f 2)
        fi
    done
    (($(bytes "$1") <= $(bytes "$start"))) || pg_waldump -q -p "$PGDATA/pg_wal" -t "$timeline" -s "$start" -e "$1"
}

# A disk that was reset to an image looks like a crash, but a follower then has WAL that the primary lacks. This must be found before
# the server writes other WAL at the same positions. The failing starts make the cluster promote a follower.
require_all_commits() {
    local term addresses address position deadline=$((SECONDS + follower_wait_seconds))
    IFS='|' read -r term addresses < "$state/followers"
    for address in $addresses; do
        until position=$(sql_remote "host=$address port=$(< "$run/port")" "select
            case when pg_read_file('$state/joined', 0, 1000, true) = E'$term\n' then pg_last_wal_replay_lsn() else '0/0' end
            where pg_last_wal_receive_lsn() is not null" 2> /dev/null) && [[ -n $position ]]; do
            ((SECONDS < deadline)) || continue 2
            sleep 0.3
        done
        has_wal_until "$position" || fail "the follower at $address has commits that this disk lacks, so a follower must take over"
    done
}

prepare_primary() {
    [[ ! -e $state/copying && ! -e $state/rewinding ]] || fail 'this replica has no complete copy of the database'
    [[ -e $state/started && $role == primary ]] || forget followers
    [[ ! -e $state/followers ]] || is_shut_down || require_all_commits
    [[ ! -e $state/replay-until ]] || replay
    rm -rf "$state"/{replay,unused}
    if [[ (! -e $state/started || -e $state/account-lost) && ! -e $PGDATA/standby.signal ]]; then
        sql_offline "$create_account"
        forget account-lost
    fi
    if [[ ! -e $state/started ]]; then
        rm -f "$PGDATA/backup_manifest" "$REPLICA_ARCHIVE/.enabled"
        begin_series
    fi
}

# Prints the options that take precedence over the user's.
required_options() {
    local key label own needed
    printf '%s\n' "--config_file=$run/postgresql.conf" "--hba_file=$run/pg_hba.conf" --hot_standby=on --wal_log_hints=on \
        --full_page_writes=on --fsync=on --update_process_title=on --recovery_min_apply_delay=0 --recovery_target_timeline=latest
    [[ -n $(setting unix_socket_directories) ]] || echo "--unix_socket_directories=$run"
    [[ $(setting wal_level) != minimal ]] || echo --wal_level=replica
    [[ $role == alone || $(setting synchronous_commit) == remote_apply ]] || echo --synchronous_commit=on
    (($(setting max_replication_slots) >= 10)) || echo --max_replication_slots=10
    # A follower does not start with lower limits than its primary has.
    for key in max_connections:max_connections max_worker_processes:max_worker_processes max_wal_senders:max_wal_senders \
        max_prepared_transactions:max_prepared_xacts max_locks_per_transaction:max_locks_per_xact; do
        label=${key#*:} key=${key%:*} needed=0
        [[ ! -e $PGDATA/standby.signal ]] || needed=$(control "$label setting")
        [[ $key != max_wal_senders ]] || needed=$((needed > 10 ? needed : 10))
        ((needed > 0)) || continue
        own=$(setting "$key")
        ((own >= needed)) || echo "--$key=$needed"
    done
}

prepare() {
    local version standbys=pryvd_nobody slot_settings=''
    [[ ! -e $state/replace ]] || fail "waiting until the data is set aside: $(< "$state/replace")"
    version=$(postgres -V | sed 's/^[^0-9]*\([0-9]*\).*/\1/')
    [[ ! -s $PGDATA/PG_VERSION ]] || has "$PGDATA/PG_VERSION" "$version" ||
        fail "the data is of PostgreSQL $(< "$PGDATA/PG_VERSION"), but the image has PostgreSQL $version"
    [[ -e $run/primary ]] || put "$run/primary" "${PRYVD_PRIMARY_ADDRESS:-/no-primary}"
    touch "$run/postgresql.conf"
    { setting port 2> /dev/null || PGDATA=$run setting port || echo "${PGPORT:-5432}"; } > "$run/port"
    # Process ids repeat in a new container, so the lock file of the previous one may look valid.
    rm -f "$PGDATA/postmaster.pid"
    reset_own_settings || true
    if [[ $role == follower ]]; then prepare_follower; else prepare_primary; fi
    [[ $(setting data_directory) -ef $PGDATA ]] || fail 'data_directory differs from PGDATA; set PGDATA instead'
    [[ $role == primary ]] || rm -rf "$PGDATA"/pg_replslot/pryvd_[0-9]
    [[ -e $state/started ]] || record started
    rm -f "$state/initializing"
    publish_series

    # A copy or a rewind has brought the primary's file.
    reset_own_settings || true
    if [[ $version -ge 17 && $role != alone && $(setting wal_level) == logical ]]; then
        slot_settings=$'sync_replication_slots = on\nhot_standby_feedback = on'
        touch "$run/syncs-slots"
    fi
    setting hba_file > "$run/hba_file"
    write_access
    write_limit
    put "$run/postgresql.conf" "wal_keep_size = 256MB
wal_sender_timeout = 15s
wal_receiver_timeout = 15s
wal_retrieve_retry_interval = 250ms
archive_mode = always
archive_command = 'bash $0 spool %p %f'
$slot_settings
include '$run/limit.conf'
include '$(setting config_file)'
include '$run/role.conf'"
    required_options > "$run/options"

    # Commits wait until the first hook has brought the cluster's decision.
    [[ $role != alone ]] || standbys=
    lock
    write_role "$standbys"
    touch "$run/prepared"
}

# ---- While the server runs

# Prints how far a follower has come if it should be streaming but is not, or 'blocked' and that position if received WAL waits for
# something other than the disk. Prints nothing if all is well, or unknown.
stall_point() {
    local title='' process answer=''
    if [[ -e $run/term ]] && has "$state/joined" "$(< "$run/term")"; then
        answer=$(query "select case when flushed_lsn > replayed and exists
                (select from pg_stat_activity where backend_type = 'startup' and wait_event_type <> 'IO')
                then 'blocked ' || replayed else 'replaying' end
            from pg_stat_wal_receiver, pg_last_wal_replay_lsn() replayed where status = 'streaming' and not pg_is_wal_replay_paused()")
    fi
    [[ $answer != blocked* ]] || echo "$answer"
    [[ -z $answer ]] || return
    # If the primary's higher limits have paused the replay, this stops the server, and its next start raises them.
    sql 'select pg_wal_replay_resume()' > /dev/null
    [[ $(sql_primary "select not pg_is_in_recovery() and exists (select from pg_replication_slots where slot_name = '$name')") == t ]] || return
    for process in /proc/[0-9]*; do
        [[ $process/cwd -ef $PGDATA ]] && title+=$(tr -d '\0' < "$process/cmdline" | grep -E 'startup +(recovering|waiting for)')
    done
    [[ $title =~ [0-9A-F]{24} ]] && echo "${BASH_REMATCH[0]:8} $(sql 'select pg_last_wal_replay_lsn()')"
}

# An open session says nothing about the postmaster, so it is replaced regularly. If that fails, checks connect by themselves.
renew_session() {
    if [[ -n $session ]] && kill -0 "$session" 2> /dev/null; then
        ((SECONDS - session_since >= session_seconds)) || return 0
        { kill -KILL "$session" && wait "$session"; } 2> /dev/null
    fi
    [[ -p $run/answers ]] || mkfifo "$run/queries" "$run/answers"
    PGAPPNAME=pryvd here exec psql -XAtq -v ON_ERROR_STOP=1 0<> "$run/queries" 1<> "$run/answers" 2> /dev/null &
    session=$! session_since=$SECONDS
}

# SQL can change our role. The hook 'position' sets the password again, but its rights need another superuser.
repair_account() {
    local answer
    if answer=$(query "$account_query" 2> "$run/errors"); then
        [[ ! -e $run/password ]] || has "$run/account" "$answer" || rm "$run/password"
        [[ -z $answer ]] || return
    else
        # The errors may be translated. Only a superuser can connect with our value of log_statement.
        [[ $(< "$run/errors") =~ $account|log_statement ]] || return
    fi
    log "the role $account was dropped or has lost its rights; repairing it"
    rm -f "$run/password"
    here sql_as_creator "$create_account" && return
    log 'restarting, because the superuser of the image cannot log in'
    record account-lost
    pg_ctl -s -W -m fast stop
}

set_flag() {
    if [[ $2 == t ]]; then [[ -e $state/$1 ]] || record "$1"; else [[ ! -e $state/$1 ]] || forget "$1"; fi
}

# The daemon raises an alert for each of these files. PostgreSQL 14 does not record the collation version of a database.
note_problems() {
    local answer collation='datcollversion <> pg_database_collation_actual_version(oid)'
    ! has "$PGDATA/PG_VERSION" 14 || collation=false
    answer=$(query "select exists (select from pg_stat_database where checksum_failures > 0),
        exists (select from pg_database where datallowconn and $collation)") || return
    [[ ! -e $state/damaged-in-backup ]] || answer="t|${answer#*|}"
    set_flag damaged "${answer%|*}"
    set_flag collation-changed "${answer#*|}"
}

# A shutdown waits until each replication client has confirmed all WAL, which a client of the user may never do.
end_foreign_senders() {
    local process title
    for process in /proc/[0-9]*; do
        [[ $process/cwd -ef $PGDATA ]] && title=$(tr -d '\0' < "$process/cmdline") &&
            [[ $title == *' walsender '* && $title != *" walsender $account "* ]] && kill "${process##*/}"
    done
}

watch() {
    local point last='' since=$SECONDS session='' session_since=0 limit_since=$((SECONDS - limit_seconds))
    if [[ $role != follower && -e $PGDATA/standby.signal ]]; then
        until is_accepting "$1"; do sleep 0.1; done
        promote
    fi
    set +e
    while sleep 5; do
        if [[ $(< "$PGDATA/postmaster.pid") == *$'\n'stopping* ]]; then
            end_foreign_senders
            continue
        fi
        [[ $role == follower && ! -e $run/promoted ]] || repair_account
        renew_session
        write_access && pg_ctl -s reload
        reset_own_settings && pg_ctl -s reload
        if ((SECONDS - limit_since >= limit_seconds)); then
            limit_since=$SECONDS
            write_limit && pg_ctl -s reload
            note_problems 2> /dev/null
        fi
        [[ $role == follower && ! -e $run/promoted ]] || continue
        point=$(stall_point 2> /dev/null)
        if [[ -z $point || $point != "$last" ]]; then
            last=$point since=$SECONDS
            [[ ! -e $run/blocked ]] || rm "$run/blocked"
        elif [[ $point == blocked* ]]; then
            ((SECONDS - since < stall_seconds)) || touch "$run/blocked"
        elif ((SECONDS - since >= stall_seconds)); then
            log "the primary is reachable, but this replica has received nothing for $stall_seconds s; restarting to rejoin"
            record stalled
            pg_ctl -s -W -m fast stop
        fi
    done
}

# A follower whose history has diverged from the primary's exits during its start.
note_failure() {
    if [[ -e $run/term && ! -e $run/promoted ]] && ! has "$state/joined" "$(< "$run/term")" && [[ -e $state/joined || -e $state/rewound ]]; then
        record stalled
    fi
}

# Waits for the child process, and returns its exit code even if a signal interrupts the wait.
await_child() {
    while kill -0 "$child" 2> /dev/null; do wait "$child" || true; done
    wait "$child"
}

# The image's entry script creates the database and runs the init scripts, and then replaces itself with the server.
initialize() {
    [[ ! -e $state/started ]] || fail "the database in $PGDATA is gone. It is not created again, because the followers would copy it."
    if is_half_initialized; then
        log 'the init scripts did not finish; creating the database again'
        rm -rf "${PGDATA:?}"/*
    fi
    forget initializing
    # Checksums add no WAL to that of wal_log_hints, and keep a damaged page out of backups and new followers.
    [[ -n ${POSTGRES_INITDB_ARGS_FILE:-} ]] || export POSTGRES_INITDB_ARGS="--data-checksums ${POSTGRES_INITDB_ARGS:-}"
    "${program[@]}" "${options[@]}" -c listen_addresses= &
    child=$!
    until is_accepting $child; do
        [[ -e $state/initializing || ! -s $PGDATA/global/pg_control ]] || record initializing "$(control 'Database system identifier')"
        kill -0 $child 2> /dev/null || fail 'the database could not be created'
        sleep 0.1
    done
    kill -INT $child
    await_child
    forget initializing
}

# The image's script would skip the remaining init scripts. The identifier tells this database from one that the user has put there.
is_half_initialized() {
    [[ ! -e $state/started && -e $state/initializing && $(< "$state/initializing") == [0-9]* ]] &&
        has "$state/initializing" "$(control 'Database system identifier')"
}

# Some wrappers write the configuration file that their command names. With --version, the image's script starts no server.
let_wrapper_configure() {
    local option
    for option in "${options[@]}"; do
        if [[ -n ${REPLICA_PROGRAM:-} && $option =~ config[_-]file=(.*) && ! -e ${BASH_REMATCH[1]} ]]; then
            "${program[@]}" --version > /dev/null
        fi
    done
}

start() {
    local program required code=0
    mapfile -t program <<< "${REPLICA_PROGRAM:-$'docker-entrypoint.sh\npostgres'}"
    [[ $REPLICA_PASSWORD =~ ^[A-Za-z0-9_-]+$ ]] || fail 'the replication password may contain only letters, digits, _ and -'
    trap 'exit 143' INT TERM
    mkdir -p "$PGDATA"
    chmod 700 "$PGDATA" || true
    if ((EUID == 0)); then
        find "$PGDATA" "$state" "$run" "$REPLICA_ARCHIVE" ! -user postgres -exec chown -h postgres {} +
    fi
    let_wrapper_configure
    if [[ $role != follower && ! -e $state/copying ]] && { [[ ! -s $PGDATA/PG_VERSION ]] || is_half_initialized; }; then
        initialize
    fi
    "${as_owner[@]}" bash "$0" prepare "${options[@]}" &
    child=$!
    trap 'kill -TERM $child || true; await_child || true; exit 143' INT TERM
    wait $child

    mapfile -t required < "$run/options"
    "${program[@]}" "${options[@]}" "${required[@]}" &
    child=$!
    # A background process ignores SIGINT until PostgreSQL installs its handler. SIGTERM covers that time.
    trap 'kill -INT $child; kill -TERM $child' INT TERM
    trap 'kill -HUP $child' HUP
    "${as_owner[@]}" bash "$0" watch $child &
    await_child || code=$?
    [[ $code != 1 || $role != follower ]] || note_failure
    exit $code
}

action=$1
shift
[[ ${1:-} != postgres ]] || shift
options=("$@")
[[ $action == start || $action == backup ]] || umask 077

case $action in
follow) apply_decision ;;
promote)
    apply_decision
    maintain_slots
    promote
    ;;
start | prepare | watch | demote | backup | archive | spool | unspool) "$action" "$@" ;;
*) fail "unknown action $action" ;;
esac
