#!/bin/bash
# clients.sh APPLICATION FOLDER: tests one application of applications.yaml over HTTPS with a matching client. Prints the problem
# and fails on a mismatch.
# FOLDER contains a hosts file and site.pem, the certificate to trust. Run this script in its own mount namespace, because most
# clients read only /etc/hosts.
set -euo pipefail
name=$1 folder=$2 site=${1%%-*}.example.com
mount --bind "$folder/hosts" /etc/hosts
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=https://$site:443 ETCDCTL_CACERT=$folder/site.pem
export CURL_CA_BUNDLE=$folder/site.pem SSL_CERT_FILE=$folder/site.pem GIT_SSL_CAINFO=$folder/site.pem
work=$(mktemp -d) && cd "$work" && trap 'rm -rf "$work"' EXIT

same() { [ "$1" = "$2" ] || { echo "$site: '$1' instead of '$2'" >&2; exit 1; }; }
ask() { curl -sS --max-time 100 "$@"; }

wait_until() {
  local deadline=$((SECONDS + 50))
  until "$@"; do
    [ $SECONDS -lt $deadline ] || { echo "$site: timed out: $*" >&2; exit 1; }
    sleep 0.1
  done
}

files() {
  same "$(ask -w ' %{http_version} %{http_code}' -r 0-9 -o /dev/null "https://$site/large")" " 2 206"
  ask -r 0-9999999 -o large "https://$site/large"
  ask -C - -o large "https://$site/large"
  same "$(sha256sum <large)" "$(ask "https://$site/large.sum")"
  same "$(ask -o /dev/null -w '%{redirect_url}' "https://$site/sub")" "https://$site/sub/"
  same "$(ask -L "http://$site/sub")" below
}

keys-put() { etcdctl --command-timeout=20s put b 2; }

keys() {
  etcdctl watch news >watched & watch=$!
  same "$(etcdctl put a 1)" OK
  same "$(etcdctl get a --print-value-only)" 1
  sleep 65
  etcdctl put news good >/dev/null
  for _ in $(seq 50); do grep -q good watched && break; sleep 0.1; done
  kill $watch
  same "$(tail -n 1 watched)" good
}

images() {
  mkdir image && head -c 300000000 /dev/urandom >layer
  python3 - <<'END'
import hashlib, json, os
def blob(path):
    with open(path, "rb") as file:
        digest = hashlib.file_digest(file, "sha256").hexdigest()
    size = os.path.getsize(path)
    os.rename(path, f"image/{digest}")
    return {"digest": f"sha256:{digest}", "size": size}
layer = blob("layer")
with open("config", "w") as file:
    json.dump({"architecture": "amd64", "os": "linux", "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}}, file)
kind = "application/vnd.oci.image"
with open("image/manifest.json", "w") as file:
    json.dump({"schemaVersion": 2, "mediaType": f"{kind}.manifest.v1+json", "config": {"mediaType": f"{kind}.config.v1+json", **blob("config")}, "layers": [{"mediaType": f"{kind}.layer.v1.tar", **layer}]}, file)
with open("image/version", "w") as file:
    file.write("Directory Transport Version: 1.1\n")
END
  skopeo --insecure-policy copy --quiet --preserve-digests dir:image "docker://$site/app:1"
  skopeo --insecure-policy copy --quiet "docker://$site/app:1" dir:back
  diff -r image back
}

calendar() {
  same "$(ask -o /dev/null -w '%{http_code}' -X PROPFIND "https://$site/ana/")" 401
  same "$(ask -o /dev/null -w '%{http_code}' -u ana:secret -X MKCALENDAR "https://$site/ana/work/")" 201
  printf 'BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:a\r\nBEGIN:VEVENT\r\nUID:1\r\nDTSTAMP:20260101T000000Z\r\nDTSTART:20260101T000000Z\r\nSUMMARY:lunch\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n' >event
  same "$(ask -o /dev/null -w '%{http_code}' -u ana:secret -T event "https://$site/ana/work/1.ics")" 201
  ask -u ana:secret -X PROPFIND -H 'Depth: 1' "https://$site/ana/work/" | grep -q 1.ics
}

chat() {
  /usr/bin/python3 - "wss://$site/" <<'END'
import asyncio, sys, websockets
async def talk():
    async with websockets.connect(sys.argv[1], ping_interval=None) as socket:
        for pause in 0, 65:
            await asyncio.sleep(pause)
            await socket.send("hello")
            assert await asyncio.wait_for(socket.recv(), 5) == "hello"
asyncio.run(talk())
END
}

has_first_half() { [ "$(ask "https://$site/arrived")" -ge 1000000 ]; }

events() {
  ask -N "https://$site/events" >told & told=$!
  ask "https://$site/poll" >polled & polled=$!
  # The upload ends only after its first half has arrived, which it cannot if the proxy buffers the request.
  # curl gets more than that half, because it can hold back its last buffer while it waits for input.
  { head -c 1500000 /dev/zero; wait_until test -e checked; head -c 500000 /dev/zero; } | ask -T - "https://$site/" >sent & sent=$!
  wait_until has_first_half
  wait_until test -s told
  same "$(wc -l <told) $(cat sent)" "2 "
  touch checked
  wait $sent $told $polled
  same "$(cat sent) $(wc -l <told) $(cat polled)" "2000000 4 news"
  same "$(head -c 1000000 /dev/zero | ask -T - https://ana.example.com/)" 3000000
}

git() {
  command git clone --quiet "https://$site/project.git" here 2>/dev/null
  head -c 20000000 /dev/urandom >here/large
  command git -C here add large
  command git -C here -c user.name=ana -c user.email=ana@example.com commit --quiet -m large
  command git -C here push --quiet origin HEAD
  command git clone --quiet "https://$site/project.git" there
  cmp here/large there/large
}

shop() {
  same "$(ask -H 'X-Forwarded-For: 203.0.113.9' "https://$site/")" "10.77.0.2 10.77.0.2"
  same "$(ask --interface 10.77.0.3 -H 'X-Forwarded-For: 192.0.2.1, 203.0.113.9' "https://$site/")" "203.0.113.9 203.0.113.9"
  same "$(ask -L -c jar -b jar "https://$site/login")" "a basket for 3008"
  same "$(ask -o /dev/null -w '%{redirect_url}' "https://$site/naive")" "https://$site/basket"
}

notes() {
  same "$(ask -o /dev/null -w '%{http_code}' "https://$site/")" 401
  same "$(ask -o /dev/null -w '%{http_code}' -u ana:SECRET "https://$site/")" 401
  same "$(ask -o /dev/null -w '%{http_code}' -u ana:secret "https://$site/")" 200
  same "$(ask -o /dev/null -w '%{http_code}' -u bob:other "https://$site/")" 200
}

secure() { ask "https://$site/" | grep -q s_server; }

$name
