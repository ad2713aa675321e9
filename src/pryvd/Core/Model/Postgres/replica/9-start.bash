
# A follower whose history has diverged from the primary's exits during its start.
note_failure() {
    [[ ! -e $run/promoted && (-e $state/joined || -e $state/rewound) ]] || return 0
    if knows_newer_timeline || { [[ -e $run/term ]] && ! has "$state/joined" "$(< "$run/term")"; }; then record stalled; fi
}

# Records why the data could not be prepared. The daemon names this cause when a restore fails.
note_cause() {
    local cause attempt
    for attempt in {1..20}; do
        kill -0 "$1" 2> /dev/null || break
        sleep 0.05
    done
    cause=$(tail -n 12 "$run/prepare.log" | grep -oE '(FATAL|PANIC|error|^pryvd): .*' | sed -E 's/^pryvd: //; s/  +/ /g' | tail -n 2) || true
    cause=${cause:-$(tail -n 1 "$run/prepare.log")}
    cause=${cause//$'\n'/; }
    record failure "${cause:0:250}"

    # A copy that has failed is made again. Losing the primary during a copy says nothing about the next one.
    [[ -e $state/copying && -e $state/copied ]] || return 0
    forget copied
    [[ ! $cause =~ connection|terminat ]] || return 0
    ! has "$state/copy-failure" "${cause//[0-9]/}" || record copy-halted "${cause:0:250}"
    record copy-failure "${cause//[0-9]/}"
}

# Each copy loads the primary and the network. A stop ends the wait, because an operator or an update may have removed the cause.
await_next_copy() {
    [[ -e $state/copy-halted ]] || return 0
    if [[ $role == follower ]]; then
        log "the next copy waits for an hour or a restart, because two copies failed in the same way: $(< "$state/copy-halted")"
        trap 'forget copy-halted; exit 143' INT TERM
        sleep 3600 &
        wait $!
    fi
    forget copy-halted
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
        find_mounts
        each_unmounted "${PGDATA:?}" rm -rf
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
    local program required copier code=0
    mapfile -t program <<< "${REPLICA_PROGRAM:-$'docker-entrypoint.sh\npostgres'}"
    [[ $REPLICA_PASSWORD =~ ^[A-Za-z0-9_-]+$ ]] || fail 'the replication password may contain only letters, digits, _ and -'
    trap 'exit 143' INT TERM
    mkdir -p "$PGDATA"
    chmod 700 "$PGDATA" || true
    if ((EUID == 0)); then
        # Configuration that is mounted into the data directory may be read-only.
        find "$PGDATA" "$state" "$run" "$REPLICA_ARCHIVE" ! -user postgres -exec chown -h postgres {} + || true
    fi
    await_next_copy
    let_wrapper_configure
    if [[ $role != follower && ! -e $state/copying ]] && { [[ ! -s $PGDATA/PG_VERSION ]] || is_half_initialized; }; then
        initialize
    fi
    exec 5> >(tee "$run/prepare.log" >&2)
    copier=$!
    "${as_owner[@]}" bash "$0" prepare "${options[@]}" 2>&5 5>&- &
    child=$!
    exec 5>&-
    trap 'kill -TERM $child || true; await_child || true; exit 143' INT TERM
    wait $child || { code=$?; note_cause $copier; exit $code; }

    mapfile -t required < "$run/options"
    # The server gets a process group of its own, so that it is killed together with its workers and not before them. A
    # subscription's worker that outlives it stops waiting for the followers, and confirms its rows to the publisher.
    set -m
    "${program[@]}" "${options[@]}" "${required[@]}" &
    child=$!
    set +m
    # The entry script may ignore SIGINT until PostgreSQL installs its handler. SIGTERM covers that time.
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
    note_promotion
    promote
    ;;
start | prepare | watch | demote | backup | archive | spool | unspool | replay) "$action" "$@" ;;
*) fail "unknown action $action" ;;
esac
