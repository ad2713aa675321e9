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

# A disk can be reset to an older image only while its machine is off, so data that was current in this boot still is.
note_boot() { has "$state/boot" "$PRYVD_BOOT" || record boot "$PRYVD_BOOT"; }

# Prints the highest timeline among the files in pg_wal that match the pattern $1, or 0.
newest_timeline() {
    local file newest=0
    for file in "$PGDATA"/pg_wal/$1; do
        file=${file##*/}
        ((0x${file:0:8} <= newest)) || newest=$((0x${file:0:8}))
    done
    echo $newest
}

own_timeline() { newest_timeline '????????????????????????'; }

# A follower fetches the history of its primary's timeline even if its own WAL goes beyond the start of that timeline.
knows_newer_timeline() { (($(newest_timeline '*.history') > $(own_timeline))); }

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
