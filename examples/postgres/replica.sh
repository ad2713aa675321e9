#!/bin/sh
# Runs PostgreSQL in the role that the cluster assigns to this replica, and implements the hooks.
set -eu

for newest in /usr/lib/postgresql/*/bin; do :; done
PATH="$newest:$PATH"
data="$PRYVD_DATA/db"
primary="host=$PRYVD_PRIMARY_ADDRESS port=$PRYVD_PRIMARY_PORT_PG user=postgres dbname=postgres connect_timeout=5"
export PGUSER=postgres PGDATABASE=postgres PGHOST="$PRYVD_DATA" PGPORT="$PRYVD_PORT_PG" PGCONNECT_TIMEOUT=5

# This file exists from the time the replica joins its primary until it streams. Until then its data may be incomplete or
# diverged.
joining="$PRYVD_DATA/joining"
# This file exists while a follower is disconnected from its primary. Its timestamp is the start of the outage.
alone="$PRYVD_DATA/alone"

ask() { psql -XAtq -c "$1"; }

server() {
    # The manifest describes the files at backup time and becomes stale once the server runs.
    rm -f "$data/backup_manifest"
    exec postgres -D "$data" -k "$PRYVD_DATA" -p "$PGPORT" -c listen_addresses="$PRYVD_BIND" -c cluster_name="copy_$PRYVD_COPY" \
        -c hot_standby=on -c wal_log_hints=on -c wal_keep_size=1GB -c synchronous_standby_names="$SYNCHRONOUS"
}

# Creates a database. All network clients need the password, including other replicas.
create() {
    rm -rf "$data" "$data.new"
    umask 077
    printf '%s\n' "$PGPASSWORD" > "$PRYVD_DATA/password"
    initdb -D "$data.new" -U postgres -A scram-sha-256 --pwfile="$PRYVD_DATA/password" -k > /dev/null
    rm "$PRYVD_DATA/password"
    printf 'host all all all scram-sha-256\nhost replication all all scram-sha-256\n' >> "$data.new/pg_hba.conf"
    mv "$data.new" "$data"
}

# Points the replica at the primary. The setting is appended, because the last value in the file wins.
aim() {
    printf "primary_conninfo = '%s'\n" "$primary password=$PGPASSWORD application_name=copy_$PRYVD_COPY" >> "$data/postgresql.auto.conf"
    touch "$data/standby.signal"
}

copy() {
    rm -rf "$data" "$data.new"
    pg_basebackup -d "$primary" -D "$data.new" -X stream -c fast
    mv "$data.new" "$data"
}

# A former primary may have writes that no other replica has, so it is rewound. If that is not enough, all data is copied again.
join() {
    # Before PostgreSQL 16, pg_rewind detects a new primary only after its checkpoint. If the primary is unreachable, the script
    # exits here without changing data.
    psql -Xq -d "$primary" -c checkpoint
    if [ -e "$data/PG_VERSION" ] && [ "$(cat "$joining" 2> /dev/null)" != rewound ]; then
        echo rewound > "$joining"
        rm -f "$data/standby.signal"
        pg_rewind -D "$data" --source-server="$primary" || copy
    else
        echo copied > "$joining"
        copy
    fi
}

# A follower is healthy while it streams from the primary. If no primary is reachable, it stays healthy so that it can be
# promoted.
ready() {
    state=$(ask "select case when not pg_is_in_recovery() then 'primary' when exists (select from pg_stat_wal_receiver where status = 'streaming') then 'follower' else 'alone' end")
    if [ "$state" = "$PRYVD_ROLE" ]; then
        rm -f "$joining" "$alone"
    elif [ "$state" = primary ] || [ "$PRYVD_ROLE" = primary ] || [ -e "$joining" ]; then
        echo "this replica is not yet running as $PRYVD_ROLE" >&2
        return 1
    elif [ -z "$PRYVD_PRIMARY_ADDRESS" ] || ! pg_isready -q -t 1 -d "$primary"; then
        rm -f "$alone"
    elif [ ! -e "$alone" ]; then
        touch "$alone"
    elif [ -n "$(find "$alone" -mmin +0.5)" ]; then
        mv "$alone" "$joining"
        echo 'the primary is reachable, but this replica has not streamed from it for 30 seconds' >&2
        return 1
    fi
}

case "${1:-start}" in
start)
    if [ "$PRYVD_ROLE" = primary ] && [ ! -e "$data/PG_VERSION" ]; then
        create
    elif [ "$PRYVD_ROLE" = primary ] && [ -e "$data/standby.signal" ]; then
        # This replica was a follower, so it must be promoted to start a new timeline.
        pg_ctl -D "$data" -w -o "-k $PRYVD_DATA -p $PGPORT -c listen_addresses=''" start > /dev/null
        pg_ctl -D "$data" -w promote > /dev/null
        pg_ctl -D "$data" -w -m fast stop > /dev/null
    fi
    server
    ;;
ready)
    ready
    ;;
follow)
    if [ -n "$PRYVD_RUNNING" ]; then
        aim
        pg_ctl -D "$data" reload > /dev/null
    elif [ -e "$data/standby.signal" ] && [ ! -e "$joining" ]; then
        aim
    else
        join
        aim
    fi
    ;;
promote)
    pg_ctl -D "$data" -w promote
    ;;
backup)
    pg_basebackup -D "$PRYVD_BACKUP/db" -c fast
    ;;
check)
    # A backup taken while PostgreSQL was stopped has no manifest.
    if [ -e "$data/backup_manifest" ]; then
        pg_verifybackup -q "$data"
    fi
    ;;
position)
    if [ -n "$PRYVD_RUNNING" ]; then
        # Report no position if the replica has not streamed yet (it must not be promoted) or is still replaying its own WAL.
        [ ! -e "$joining" ] && ask "select case when not pg_is_in_recovery() then pg_current_wal_flush_lsn()
            when exists (select from pg_stat_wal_receiver where status = 'streaming')
                or exists (select from pg_stat_activity where backend_type = 'startup' and wait_event in ('RecoveryWalStream', 'RecoveryRetrieveRetryInterval'))
                then greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) end - '0/0'"
    else
        pg_controldata -D "$data" | sed -n 's/^Latest checkpoint location: *//p' | { IFS=/ read -r high low; echo $(( (0x$high << 32) + 0x$low )); }
    fi
    ;;
esac
