
# ---- Unlogged tables, whose rows the followers lack

max_unlogged_size=128MB
demotion_seconds=30

sql_in() { here env PGDATABASE="$1" psql -XAtq -v ON_ERROR_STOP=1 <<< "$2"; }
uptime_seconds() { cut -d . -f 1 /proc/uptime; }

# Prints the databases with unlogged relations. Each of those has a file of its own kind, so most databases need no connection.
unlogged_databases() {
    local folder files
    for folder in "$PGDATA"/base/[0-9]*; do
        files=("$folder"/*_init)
        ((${#files[@]} > 0)) || continue
        (query "select datname from pg_database where oid = ${folder##*/} and datallowconn") || return
    done
}

unlogged_tables() {
    local databases database
    databases=$(unlogged_databases) || return
    while IFS= read -r database; do
        [[ -z $database ]] || sql_in "$database" "select current_database() || '.' || oid::regclass from pg_class
            where relpersistence = 'u' and relkind = 'r' order by 1" || return
    done <<< "$databases"
}

# Prints PL/pgSQL that makes the relations in the array 'pending' $1, and leaves those in it that cannot be changed. A logged table
# must not refer to an unlogged one, so a table that fails is tried again after the others.
persistence_change() {
    echo "for attempt in 1 .. cardinality(pending) loop
        foreach relation in array pending loop
            begin
                execute format('alter table %s set $1', relation::regclass);
                pending = array_remove(pending, relation);
            exception when invalid_table_definition or object_not_in_prerequisite_state then null;
            end;
        end loop;
    end loop;"
}

# Makes the unlogged tables logged for a switchover. The same transaction lists them in a setting of our role, for the next primary.
log_unlogged_tables() (
    local databases database
    exec 4> "$run/unlogged" && flock -w 3 4 && put "$run/demoted" "$(uptime_seconds)" && databases=$(unlogged_databases) || exit
    while IFS= read -r database; do
        [[ -z $database ]] || sql_in "$database" "set statement_timeout = '6s'; set session_replication_role = replica;
            do \$\$ declare
                pending oid[] = array(select oid from pg_class where relpersistence = 'u' and relkind in ('r', 'S'));
                relation oid;
            begin
                if (select sum(pg_total_relation_size(item)) from unnest(pending) item) > pg_size_bytes('$max_unlogged_size') then
                    raise 'they have more than $max_unlogged_size';
                end if;
                if exists (select from pg_publication where puballtables) then raise 'subscribers would receive their rows'; end if;
                execute format('alter role $account in database %I set pryvd.unlogged = %L', current_database(),
                    pending || current_setting('pryvd.unlogged', true)::oid[]);
                $(persistence_change logged)
                if pending <> '{}' then raise 'they refer to each other'; end if;
            end \$\$" || exit
    done <<< "$databases"
)

# Makes those tables unlogged again, also if the switchover has failed. The short wait for locks ends before a deadlock would be
# resolved at the cost of the application.
unlog_tables() (
    local databases database
    databases=$(query "select datname from pg_db_role_setting join pg_database on pg_database.oid = setdatabase
        where setrole = to_regrole('$account') and setconfig::text like '%pryvd.unlogged=%' and not pg_is_in_recovery()" 2> /dev/null)
    [[ -n $databases ]] && exec 4> "$run/unlogged" && flock -n 4 || exit
    [[ ! -e $run/demoted ]] || (($(uptime_seconds) - $(< "$run/demoted") > demotion_seconds)) || exit
    while IFS= read -r database; do
        sql_in "$database" "set lock_timeout = '500ms'; set session_replication_role = replica;
            do \$\$ declare
                pending oid[] = array(select oid from pg_class where oid = any (current_setting('pryvd.unlogged')::oid[]));
                relation oid;
            begin
                $(persistence_change unlogged)
                execute format('alter role $account in database %I reset pryvd.unlogged', current_database());
            end \$\$"
    done <<< "$databases"
)
