#!/bin/sh
# Runs redis-server in the role that the cluster assigns to this replica, and implements the hooks.
set -eu

ask() { redis-cli -h "$PRYVD_BIND" -p "$PRYVD_PORT_REDIS" "$@" | tr -d '\r'; }
value() { ask info replication | sed -n "s/^$1://p"; }

case "${1:-start}" in
start)
    set -- --bind "$PRYVD_BIND" --port "$PRYVD_PORT_REDIS" --dir "$PRYVD_DATA" --appendonly yes
    [ "$PRYVD_ROLE" = primary ] || set -- "$@" --replicaof "$PRYVD_PRIMARY_ADDRESS" "$PRYVD_PRIMARY_PORT_REDIS"
    # The password goes through standard input, because every account on the node can see arguments.
    exec redis-server - "$@" <<END
requirepass "$REDISCLI_AUTH"
masterauth "$REDISCLI_AUTH"
END
    ;;
ready)
    [ "$(ask ping)" = PONG ]
    ;;
follow)
    # Redis copies the data from the primary automatically once it runs.
    [ -z "$PRYVD_RUNNING" ] || [ "$(ask replicaof "$PRYVD_PRIMARY_ADDRESS" "$PRYVD_PRIMARY_PORT_REDIS")" = OK ]
    ;;
promote)
    [ "$(ask replicaof no one)" = OK ]
    ;;
position)
    if [ "$(value role)" = master ]; then
        value master_repl_offset
    elif [ "$(value master_sync_in_progress)" = 0 ] && { [ "$(value master_link_status)" = up ] || [ "$(value master_link_down_since_seconds)" -ge 0 ]; }; then
        value slave_repl_offset
    else
        # Redis loses its replication offset on restart. After a power failure on all nodes, the previous primary resumes. If it
        # does not return, an operator must choose a new primary.
        echo 'the replication position is unknown: the initial sync is incomplete, or Redis started without its primary' >&2
        exit 1
    fi
    ;;
esac
