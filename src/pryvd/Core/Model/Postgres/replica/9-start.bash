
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
