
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
    [[ $role == follower || ! -s $PGDATA/PG_VERSION ]] || has "$PGDATA/PG_VERSION" "$version" ||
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
    rm -f "$state"/{initializing,failure}
    has "$state/version" "$version" || record version "$version"
    put "$PGDATA/pryvd.password" "$(password_mark)"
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
