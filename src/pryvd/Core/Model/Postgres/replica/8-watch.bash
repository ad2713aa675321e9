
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

# By default a subscription confirms rows to its publisher before a follower has them, and they are never sent again.
correct_subscription() {
    local database unsafe="subsynccommit not in ('on', 'remote_apply')"
    database=$(query "select datname from pg_subscription join pg_database on pg_database.oid = subdbid
        where $unsafe and datallowconn limit 1") && [[ -n $database ]] || return 0
    here env PGDATABASE="$database" psql -XAtq -v ON_ERROR_STOP=1 <<< "select format('alter subscription %I set (synchronous_commit = on)', subname)
        from pg_subscription join pg_database on pg_database.oid = subdbid where $unsafe and datname = current_database() \\gexec" &&
        log "the subscriptions in $database now wait for a follower, so that a failover loses none of their rows"
}

set_flag() {
    if [[ $2 == t ]]; then [[ -e $state/$1 ]] || record "$1"; else [[ ! -e $state/$1 ]] || forget "$1"; fi
}

# The daemon raises an alert for this file.
note_damage() {
    local answer
    answer=$(query 'select exists (select from pg_stat_database where checksum_failures > 0)') || return
    [[ ! -e $state/damaged-in-backup ]] || answer=t
    set_flag damaged "$answer"
}

# Records what the followers do not have, which the daemon reports.
note_unreplicated() {
    local names tables parts=''
    tables=$(unlogged_tables) || return
    names=$(head -n 3 <<< "$tables")
    [[ $names == "$tables" ]] || names+=' and more'
    [[ -z $names ]] || parts+="; the rows of the unlogged tables ${names//$'\n'/, }"
    # The slots with which a subscription copies its tables are made again by themselves.
    names=$(query "select string_agg(slot_name, ', ') from (select slot_name from pg_replication_slots slot where not temporary
        and slot_name !~ '^(pryvd_[0-9]$|pg_)' and to_jsonb(slot) ->> 'failover' is distinct from 'true' order by 1 limit 3) own") || return
    [[ -z $names ]] || parts+="; the replication slots $names, with the changes that their clients have not read"
    names=$(query "select string_agg(name, ', ') from (select concat_ws(' in ', rolname, datname) as name from pg_db_role_setting
        left join pg_roles on pg_roles.oid = setrole left join pg_database on pg_database.oid = setdatabase
        where exists (select from unnest(setconfig) item where item ~* '^synchronous_commit=(off|local|false|no|0)$')
        order by 1 limit 3) own") || return
    [[ -z $names ]] || parts+="; the last commits of $names, for which synchronous_commit is turned off"
    parts=${parts:2:450}
    if [[ -z $parts ]]; then set_flag not-replicated f; else has "$state/not-replicated" "$parts" || record not-replicated "$parts"; fi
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
        [[ $role == follower && ! -e $run/promoted ]] || return_password
        renew_session
        [[ $role == follower && ! -e $run/promoted ]] || unlog_tables
        [[ $role == alone || ($role == follower && ! -e $run/promoted) ]] || correct_subscription
        write_access && pg_ctl -s reload
        reset_own_settings && pg_ctl -s reload
        if ((SECONDS - limit_since >= limit_seconds)); then
            limit_since=$SECONDS
            write_limit && pg_ctl -s reload
            note_damage 2> /dev/null
            [[ $role == alone || ($role == follower && ! -e $run/promoted) ]] || note_unreplicated 2> /dev/null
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
