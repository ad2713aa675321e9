# shellcheck shell=sh
set -f
cd "$PRYVD_FILES" || exit
sh -eu install.sh lego >&2
# lego 5 has its options after the command, and has renamed some.
first='' last=run http="--http.port" quick="--dns.disable-cp"
if lego run --help 2>&1 | grep -q -e '--http.address'; then first=run last='' http="--http.address" quick="--dns.propagation.wait 1s"; fi
how=
if [ "$1" = http ]; then how="--http $http :$PRYVD_PORT_CHALLENGE"; fi
shift
# A wildcard needs a DNS challenge, which the nodes answer with the records that dns.sh sets. Given both, lego prefers HTTP.
case $* in *'*'*) how="$how --dns exec $quick" ;; esac
# The proxies learn this instance's port when the run starts. Give them time to reload.
sleep 1
rm -rf "$LEGO_PATH/certificates"
trap 'rm -rf "$LEGO_PATH/certificates"' EXIT
# From version 4.21 on, lego sleeps for as long as a rate limit lasts, which can be more than a day.
result=0 limit=$((180 + 20 * $#))
# shellcheck disable=SC2046,SC2086
EXEC_PATH="$PRYVD_FILES/dns.sh" EXEC_SEQUENCE_INTERVAL=1 timeout -k 10 $limit lego $first --accept-tos --email "$EMAIL" \
  --server "$(cat server)" --path "$LEGO_PATH" --pem $how $(printf -- '--domains %s ' "$@") $last >&2 || result=$?
case $result in 124 | 137) echo "lego did not finish within $limit s; the authority may have asked it to wait for a rate limit" >&2 ;; esac
# The account is saved even if the order has failed.
account=$(tar -C "$LEGO_PATH" --sort=name --mtime=@0 --mode=go= -c accounts | gzip -n | base64 -w0)
if [ "$account" != "$(cat account)" ]; then printf %s "$account" | pryvd var set --secret --string https.account=- >/dev/null; fi
[ $result = 0 ] && find "$LEGO_PATH/certificates" -name '*.pem' -exec cat {} +
