#!/bin/sh
# The program of the upgrade tests: a ledger in SQLite, or in the PostgreSQL at $DATABASE.
#   app serve VERSION ENDING STEP   converts the data in steps, and then serves. It ends as ENDING says, before that step.
#   app work QUEUE PAUSE            stores and acknowledges the messages of an outside queue, up to PAUSE seconds apart.
# As a CGI program, it stores the query string, or lists the ledger. Each answer says which versions have written the data.
STEPS=4

sql() {
  if [ -n "$DATABASE" ]; then
    psql -qAt -v ON_ERROR_STOP=1 -h "$DATABASE" -U postgres -c "$1"
  else
    # By default, SQLite does not flush the deletion of its journal, so a power cut without a standby undoes the last commit.
    sqlite3 -bail -cmd '.timeout 20000' -cmd 'pragma synchronous = extra' /data/ledger.db "$1"
  fi
}

store() { sql "insert into entries values ('$1', 0) on conflict do nothing; $2"; }

answer() {
  state="select begun, finished from format"
  case $QUERY_STRING in
    "") reply=$(sql "$state; select id from entries") || exit 1 ;;
    *) reply=$(store "$QUERY_STRING" "$state") || exit 1 ;;
  esac
  printf 'Content-Type: text/plain\r\n\r\n%s|%s\n' "$VERSION" "$reply"
  touch /tmp/answered
}

take_message() { message=$(timeout 5 wget -qO- "$1/take") && store "$message" && timeout 5 wget -qO /dev/null "$1/acknowledge?$message"; }

listen() {
  mkdir -p /tmp/www/cgi-bin
  ln -sf /bin/app /tmp/www/cgi-bin/ledger
  rm -f /tmp/answered
  httpd -p 8000 -h /tmp/www
}

# A version that fails after it has spoken does not speak again.
fail_for_good() {
  sql "update format set failed = $VERSION"
  exit 1
}

convert() {
  for step in $(seq "$STEPS"); do
    if [ "$step" = "$2" ]; then
      case $1 in
        fail) exit 1 ;;
        crash) (sleep 0.1 && killall -9 sqlite3 psql) & sql "update entries set unit = $VERSION; with recursive n(i) as (select 1 union all select i + 1 from n where i < 1000000) select count(*) from n"; exit 137 ;;
        hang) idle ;;
        slow) for _ in $(seq "$SECONDS_OF_WORK"); do sql "update format set counter = counter + 1" && sleep 1; done ;;
      esac
    fi
    sql "update format set begun = $VERSION where begun < $VERSION; update entries set unit = $VERSION where length(id) % $STEPS = $step - 1" || exit 1
  done
  sql "update format set finished = $VERSION where finished < $VERSION" || exit 1
}

idle() {
  sleep 100000 &
  wait
}

serve() {
  export VERSION="$1"
  [ "$2" != refuse ] || exit 1
  until sql "select 1" >/dev/null; do sleep 0.5; done
  [ "$1" != 1 ] || sql "create table if not exists entries (id text primary key, unit integer);
    create table if not exists format (begun integer, finished integer, failed integer, counter integer);
    insert into format select 1, 1, 0, 0 where not exists (select 1 from format)"
  state=$(sql "select finished, failed from format") || exit 1
  [ "${state#*|}" != "$1" ] || exit 1
  [ "$2" != unready ] || listen
  [ "${state%|*}" -ge "$1" ] || convert "$2" "$3"
  case $2 in
    unready) idle ;;
    consume) take_message "$QUEUE"; fail_for_good ;;
    answer) listen; until [ -e /tmp/answered ]; do sleep 0.1; done; sleep 0.3; fail_for_good ;;
  esac
  listen
  touch /tmp/ready
  idle
}

trap 'sleep "${SECONDS_TO_STOP:-0}"; exit 0' TERM
case ${GATEWAY_INTERFACE:-$1} in
  CGI*) answer ;;
  serve) rm -f /tmp/ready; serve "$2" "$3" "$4" ;;
  work) while :; do sleep "$(shuf -i "1-$3" -n 1)" & wait; take_message "$2"; done ;;
esac
