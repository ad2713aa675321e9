#!/bin/sh
# work.sh KIND NAME VERSION: the service that both products run. Each start creates a file that contains the data folder's path.
kind=$1 name=$2 version=$3
port=${PRYVD_PORT_HTTP:-${NOMAD_PORT_http:-}}
data=${PRYVD_DATA:-$NOMAD_ALLOC_DIR/data}
echo "$data" >"/starts/$name.$version.$$"

case $kind in
  sleep) exec sleep 100000 ;;
  web)
    seq 100
    exec busybox httpd -f -p "$port" -h /srv
    ;;
  data)
    busybox httpd -f -p "$port" -h /srv &
    trap 'kill $!; exit 0' TERM INT
    # The second file is outside the data folder. It records which writes a move must preserve.
    while :; do
      read -r line _ </proc/uptime
      echo "$line" >>"$data/journal" && echo "$line" >>"/srv/$name.written"
      sleep 0.05
    done
    ;;
esac
