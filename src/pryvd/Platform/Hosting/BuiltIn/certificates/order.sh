# shellcheck shell=sh
set -f
cd "$PRYVD_FILES" || exit
sh -eu install.sh lego >&2

# lego 5 has its options after the command, has renamed some, and stores accounts in another form. It therefore has its own folder.
first='' last=run http="--http.port" quick="--dns.disable-cp" store=$LEGO_PATH
if lego run --help 2>&1 | grep -q -e '--http.address'; then
  first=run last='' http="--http.address" quick="--dns.propagation.wait 1s" store=$LEGO_PATH/5

  # An earlier release let lego 5 use the folder of lego 4, which has the key of each account in 'keys'.
  (cd "$LEGO_PATH" && find accounts -mindepth 2 -maxdepth 2 -type d | while read -r account; do
    [ -e "$account/keys" ] || [ -e "5/$account" ] || cp -r --parents "$account" 5
  done)
else
  # lego 5 may have written this file. Without it, lego 4 registers its key, and the authority returns the key's account.
  find "$store/accounts" -name account.json -delete
fi

how=
if [ "$1" = http ]; then how="--http $http :$PRYVD_PORT_CHALLENGE"; fi
shift

# From version 4.21 on, lego sleeps for as long as a rate limit lasts, which can be more than a day.
limit=$((180 + 20 * $#))

# A wildcard needs a DNS challenge. Given both kinds, lego prefers HTTP.
if [ -s dns-provider ]; then
  how="$how --dns $(cat dns-provider)"
  limit=$((limit + 600 + 120 * $#))
  while IFS= read -r setting || [ -n "$setting" ]; do
    case $setting in
      LEGO_DNS_RESOLVERS=*) how="$how --dns.resolvers ${setting#*=}" ;;
      [A-Za-z_]*=*) export "${setting?}" ;;
    esac
  done <dns-env
else
  # The nodes answer with the records that dns.sh sets.
  export EXEC_PATH="$PRYVD_FILES/dns.sh" EXEC_SEQUENCE_INTERVAL=1
  case $* in *'*'*) how="$how --dns exec $quick" ;; esac
fi

# The proxies learn this instance's port when the run starts. Give them time to reload.
sleep 1
rm -rf "$store/certificates"
trap 'rm -rf "$store/certificates"' EXIT
result=0
# shellcheck disable=SC2046,SC2086
timeout -k 10 $limit lego $first --accept-tos --email "$EMAIL" \
  --server "$(cat server)" --path "$store" --pem $how $(printf -- '--domains %s ' "$@") $last >&2 || result=$?
case $result in 124 | 137) echo "lego did not finish within $limit s; the authority may have asked it to wait for a rate limit" >&2 ;; esac
# The account is saved even if the order has failed.
account=$(tar -C "$LEGO_PATH" --sort=name --mtime=@0 --mode=go= -c accounts 5/accounts | gzip -n | base64 -w0)
if [ "$account" != "$(cat account)" ]; then printf %s "$account" | pryvd var set --secret --string https.account=- >/dev/null; fi
[ $result = 0 ] && find "$store/certificates" -name '*.pem' -exec cat {} +
