# Runs the hook named in PRYVD_HOOK. Most hooks are forwarded to the running core.
set -eu
core() { curl -sS --fail-with-body --unix-socket "$PRYVD_DATA/hooks.sock" -H "User: $PRYVD_USER" -H "Since: ${PRYVD_SINCE:-}" -H "Part: ${PRYVD_PART:-}" -H Expect: "$@" "http://core/$PRYVD_HOOK"; }

case "$PRYVD_HOOK" in
backup)
    # Copy the database first: an attachment is never deleted before the event that refers to it.
    there="$PRYVD_BACKUP/${PRYVD_DATA##*/}"
    mkdir -m 700 "$there"
    pg_basebackup -h "$PRYVD_DATA" -U postgres -D "$there/db" -c fast
    cp -al "$PRYVD_DATA/users" "$there/users"
    ;;
users)  # Lists one page. The node calls the hook again until no users remain.
    echo "select username from users_index where username > :'since' order by username limit 2000" |
        psql -XAtq -h "$PRYVD_DATA" -U postgres -d pryv -v since="$PRYVD_SINCE"
    ;;
import) core -T - ;;
*)  # Without a user the hook applies to the whole instance, which is stopped for a move anyway.
    if [ -n "${PRYVD_USER:-}" ]; then core; fi
    ;;
esac
