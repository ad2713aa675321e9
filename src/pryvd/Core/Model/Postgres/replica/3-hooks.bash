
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
    note_boot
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
        forget copy-failure && forget unused && record joined "$term" && forget rewound
}

# Prints how far the WAL has been received, and how far it has been replayed.
follower_position() {
    local answer='' attempt received replayed is_streaming
    has_joined || fail 'this replica has not streamed from its primary yet'
    for attempt in 1 2 3 4 5; do
        # The received position is null until all local WAL has been replayed.
        answer=$(query "select greatest(pg_last_wal_receive_lsn(), replayed), replayed,
            exists (select from pg_stat_wal_receiver where status = 'streaming') from pg_last_wal_replay_lsn() replayed
            where pg_is_in_recovery() and pg_last_wal_receive_lsn() is not null
            and ('$PRYVD_PRIMARY_DEAD' = '' or not exists (select from pg_stat_wal_receiver))")
        [[ -z $answer && -n $PRYVD_PRIMARY_DEAD ]] || break
        sleep "0.0$attempt"
    done
    [[ -n $answer ]] || fail 'this replica is still replaying its WAL'
    IFS='|' read -r received replayed is_streaming <<< "$answer"
    if [[ $is_streaming == t ]]; then
        note_boot
    elif [[ -z $PRYVD_PRIMARY_DEAD ]] && knows_newer_timeline; then
        fail "this replica has not streamed its primary's timeline yet"
    fi
    bytes "$received" "$replayed"
}

# The file 'lossless' tells the other replicas that no client was told of the commits that this promotion leaves behind.
note_promotion() {
    [[ -e $PGDATA/standby.signal ]] || return 0
    if [[ -z $PRYVD_ACCEPTS_LOSS ]] && has "$state/boot" "$PRYVD_BOOT"; then record lossless; else forget lossless; fi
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
    [[ ! -e $state/copy-halted ]] || fail "the database is not copied again, because two copies failed: $(< "$state/copy-halted")"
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
    log_unlogged_tables || [[ -n $PRYVD_ACCEPTS_LOSS ]] ||
        fail "the unlogged tables were not sent to the followers. 'pryvd component switchover ${PRYVD_PRIMARY_TERM% *} --accept-loss' empties them."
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
