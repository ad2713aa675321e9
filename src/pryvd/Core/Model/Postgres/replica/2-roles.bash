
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
    # Without tcp_user_timeout, the WAL sender of a dead follower can block in a write for minutes, and a checkpoint waits for it.
    text="synchronous_standby_names = '$1'
primary_slot_name = '$name'
primary_conninfo = '$(primary) user=$account password='''' passfile=$run/pgpass application_name=$name connect_timeout=3 options=--tcp_user_timeout=30s$database'"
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
    if [[ ! -e $run/prepared ]]; then
        put "$run/followers" "$PRYVD_PRIMARY_TERM|$PRYVD_BOOT|$PRYVD_SYNC_ADDRESSES|$PRYVD_FOLLOWER_ADDRESSES"
        fail 'the data is being prepared'
    fi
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
