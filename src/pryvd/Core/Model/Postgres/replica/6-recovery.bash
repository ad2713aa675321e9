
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

# Succeeds if the follower at the address $1 answers. Exits if it has WAL of the term $2 that this replica lacks.
compare_with_follower() {
    local position
    position=$(sql_remote "host=$1 port=$(< "$run/port")" "select case when pg_read_file('$state/joined', 0, 1000, true) = E'$2\n'
        then greatest(received, pg_last_wal_replay_lsn()) else '0/0' end
        from pg_last_wal_receive_lsn() received where received is not null" 2> /dev/null) && [[ -n $position ]] || return 1
    has_wal_until "$position" || fail "the follower at $1 has commits that this disk lacks, so a follower must take over"
}

# Prints how many of the addresses $1 are not among the addresses $2.
count_missing() {
    local address count=0
    for address in $1; do [[ " $2 " == *" $address "* ]] || count=$((count + 1)); done
    echo $count
}

# A disk that was reset to an image looks like a crash, but a follower then has WAL that the primary lacks. This must be found before
# the server writes other WAL at the same positions. The failing starts make the cluster promote a follower.
require_all_commits() {
    local term boot holders followers address answered='' has_waited='' deadline
    until [[ -e $run/followers ]]; do sleep 0.1; done
    deadline=$((SECONDS + follower_wait_seconds))
    while true; do
        IFS='|' read -r term boot holders followers < "$run/followers"
        ! has "$state/boot" "$boot" || followers=$holders
        for address in $followers; do
            [[ "$answered " == *" $address "* ]] || ! compare_with_follower "$address" "$term" || answered+=" $address"
        done
        (($(count_missing "$followers" "$answered") > 0)) || return 0
        if ((SECONDS < deadline)); then
            sleep 0.3
            continue
        fi
        ! has "$state/boot" "$boot" || return 0
        [[ -n $holders && $(count_missing "$holders" "$answered") == $(count_missing "$holders" '') ]] || break
        [[ -n $has_waited ]] || log "the machine has restarted; waiting until a follower ($holders) confirms that this disk has every commit"
        has_waited=1
        sleep 1
    done

    # A follower that has not answered may be ahead. A new timeline keeps it from continuing its WAL with ours, and tells it what to
    # keep. That needs a recovery, which empties the unlogged tables.
    if [[ -z $has_waited ]] && is_shut_down && compgen -G "$PGDATA/base/*/*_init" > /dev/null; then return 0; fi
    forget lossless
    [[ -e $PGDATA/standby.signal ]] || begin_timeline
}

begin_timeline() {
    local server
    touch "$PGDATA/recovery.signal"
    start_privately "${offline_settings[@]}" -c hot_standby=off -c restore_command=false -c recovery_target_timeline=latest ||
        fail 'the database could not be recovered'
    stop_privately
}

# Tells passwords apart, and is too short to help with guessing one.
password_mark() { echo "$(control 'Database system identifier') $(creator_password)" | sha256sum | cut -c 1-4; }

# Prints the statements that give the image's superuser the project's password. The single-user mode runs each line by itself.
password_change() {
    local user password change
    user=$(creator_name) password=$(creator_password)
    [[ -n $password && $user$password != *$'\n'* ]] || return 0
    password=${password//\\/\\\\}
    change="alter role \"${user//\"/\"\"}\" password E'${password//\'/\'\'}'"
    echo "set log_min_error_statement = panic; set log_min_duration_statement = -1;
        do \$pryvd\$ begin $change; exception when undefined_object then null; end \$pryvd\$"
}

# The image reads the password only when it creates the database, so restored data may have one that the project has replaced since.
# If the variable is unchanged, the database may have been given another password on purpose.
renew_password() {
    [[ -e $PGDATA/pryvd.series ]] && ! has "$PGDATA/pryvd.password" "$(password_mark)" || return 0
    log "giving $(creator_name) the project's current password"
    sql_offline "$(password_change)"
    [[ ! -e $PGDATA/pryvd.password ]] || mv "$PGDATA/pryvd.password" "$PGDATA/pryvd.password-before"
}

# After 'rollback --data', the earlier variable may arrive only when the restored database has already got the later one.
return_password() {
    has "$PGDATA/pryvd.password-before" "$(< "$PGDATA/pryvd.password")" && sql "$(password_change)" && rm "$PGDATA/pryvd.password-before"
}

# Another major version has another database, which continues neither the archive nor anything else that was recorded.
is_upgraded() {
    [[ $role == alone && ! -e $PGDATA/pryvd.series ]] || { [[ -e $state/version ]] && ! cmp -s "$state/version" "$PGDATA/PG_VERSION"; }
}

prepare_primary() {
    if [[ -e $state/started ]] && is_upgraded; then
        rm -f "$PGDATA/pryvd.series" "$state/backup-end"
        forget started
    fi
    [[ ! -e $state/copying && ! -e $state/rewinding ]] || fail 'this replica has no complete copy of the database'
    [[ ! -e $PGDATA/standby.signal ]] || forget lossless
    # A start was interrupted while it began a timeline.
    [[ ! -e $PGDATA/recovery.signal || ! -e $state/started ]] || rm "$PGDATA/recovery.signal"
    [[ ! -e $state/started || $role != primary ]] || require_all_commits
    [[ ! -e $state/replay-until ]] || replay
    rm -rf "$state"/{replay,unused}
    if [[ (! -e $state/started || -e $state/account-lost) && ! -e $PGDATA/standby.signal ]]; then
        sql_offline "$create_account"
        [[ -e $state/started ]] || renew_password
        forget account-lost
    fi
    if [[ ! -e $state/started ]]; then
        rm -f "$PGDATA/backup_manifest" "$REPLICA_ARCHIVE/.enabled"
        begin_series
    fi
}
