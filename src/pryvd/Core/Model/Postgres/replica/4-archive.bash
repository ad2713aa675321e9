
# Data that has gone back in time reuses the names of archived WAL, so it needs a series of its own in the archive.
begin_series() {
    cat /proc/sys/kernel/random/uuid > "$PGDATA/pryvd.series"
    sync "$PGDATA/pryvd.series" "$PGDATA"
}

# Tells the daemon the series of the data, and removes the files of another series.
publish_series() {
    ! cmp -s "$PGDATA/pryvd.series" "$state/series" || return 0
    rm -f "$REPLICA_ARCHIVE"/0* "$state/log-end"
    sync "$REPLICA_ARCHIVE"
    record series "$(< "$PGDATA/pryvd.series")"
}

# Makes all commits so far appear in the archive folder, and describes the end of the WAL for WalCoverage.cs.
# With REPLICA_UNLESS_IDLE, nothing happens unless another transaction has ended since the last time.
archive() {
    local answer ended now segment end size file switches='' deadline=$((SECONDS + 30))
    [[ $(sql 'show archive_command') == *' spool '* ]] || fail 'the configuration sets its own archive_mode or archive_command'
    [[ -z ${REPLICA_NEW_SERIES:-} ]] || { begin_series && publish_series; }
    # The WAL position would not do, because it also advances in an idle database.
    answer=$(sql 'select txid_snapshot_xmax(s) - (select count(*) from txid_snapshot_xip(s)),
        ceil(extract(epoch from clock_timestamp()))::bigint from txid_current_snapshot() s')
    IFS='|' read -r ended now <<< "$answer"
    if [[ -n ${REPLICA_UNLESS_IDLE:-} ]] && has "$run/archived" "$ended"; then return; fi
    # All counted commits precede the next whole second. Recovery to that time needs a commit after it.
    answer=$(sql "select pg_sleep_until(to_timestamp($now.001)), pg_logical_emit_message(true, 'pryvd', '') \\g /dev/null
        select file_name, file_offset + 1, setting from pg_walfile_name_offset(pg_current_wal_flush_lsn() - 1), pg_settings
        where name = 'wal_segment_size'")
    IFS='|' read -r segment end size <<< "$answer"
    spool_unfinished "$segment" "$end"
    file=$PGDATA/pg_wal/${segment:0:8}.history
    [[ ! -e $file ]] || switches=$(grep '^[0-9]' "$file" | tail -n 32 | cut -f 1,2)
    record log-end "$now $size $segment $end"$'\n'"$switches"
    put "$run/archived" $((ended + 1))
    for file in "$PGDATA"/pg_wal/archive_status/*.ready; do
        while [[ -e $file ]]; do
            ((SECONDS < deadline)) || fail "PostgreSQL has not archived $(basename "$file" .ready)"
            sleep 0.1
        done
    done
}

# If the daemon does not collect the files, new ones are dropped before they fill the disk.
may_spool() {
    [[ -e $REPLICA_ARCHIVE/.enabled ]] || return 1
    ! (($(du -sk "$REPLICA_ARCHIVE" | cut -f 1) * 4096 > $(stat -f -c '%a * %S' "$REPLICA_ARCHIVE")))
}

finish_spooled() {
    sync "$REPLICA_ARCHIVE/$1"
    mv "$REPLICA_ARCHIVE/$1" "$REPLICA_ARCHIVE/$2"
    sync "$REPLICA_ARCHIVE"
}

# PostgreSQL's archive_command.
spool() {
    may_spool || return 0
    # A shutdown waits for the last files, so they are not compressed.
    local file=$2.gz filter=(gzip -1)
    ! grep -qs ^stopping "$PGDATA/postmaster.pid" || file=$2.raw filter=(cat)
    "${filter[@]}" < "$1" > "$REPLICA_ARCHIVE/.partial"
    finish_spooled .partial "$file"
}

# Saves the new bytes of the segment that is being written as SEGMENT-END-FIRSTPAGE.gz. The names sort in the order of writing.
spool_unfinished() {
    local segment=$1 end=$2 history=${1:0:8}.history saved=0 page pieces=("$REPLICA_ARCHIVE/$1"-*.gz)
    may_spool || return 0
    if [[ -e $PGDATA/pg_wal/$history && ! -e $REPLICA_ARCHIVE/$history.gz ]]; then
        gzip -1 < "$PGDATA/pg_wal/$history" > "$REPLICA_ARCHIVE/.piece"
        finish_spooled .piece "$history.gz"
    fi
    ((${#pieces[@]} == 0)) || IFS=- read -r _ saved _ <<< "${pieces[-1]##*/}"
    page=$((10#$saved / page_bytes))
    head -c "$end" "$PGDATA/pg_wal/$segment" | tail -c +$((page * page_bytes + 1)) | gzip -1 > "$REPLICA_ARCHIVE/.piece"
    finish_spooled .piece "$(printf '%s-%010d-%d.gz' "$segment" "$end" $page)"
}

# PostgreSQL's restore_command.
unspool() {
    local file=$state/replay/$1 piece page pieces=("$state/replay/$1"-*.gz)
    if [[ -e $file.gz ]]; then
        gzip -dc "$file.gz" > "$2"
    elif [[ -e $file.raw ]]; then
        cp "$file.raw" "$2"
    else
        ((${#pieces[@]} > 0)) || exit 1
        head -c "$(control 'Bytes per WAL segment')" /dev/zero > "$2"
        for piece in "${pieces[@]}"; do
            page=${piece##*-}
            gzip -dc "$piece" | dd of="$2" bs=$page_bytes seek="${page%.gz}" conv=notrunc status=none
        done
    fi
}
