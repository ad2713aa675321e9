# shellcheck shell=sh
umask 077
cd "$PRYVD_FILES" || exit
export LEGO_PATH="$PRYVD_DATA/lego"
if [ -s server-ca.pem ]; then export LEGO_CA_CERTIFICATES="$PWD/server-ca.pem" CURL_CA_BUNDLE="$PWD/server-ca.pem"; fi
mkdir -p "$LEGO_PATH/accounts" "$LEGO_PATH/5/accounts"
if [ -s account ]; then base64 -d account | tar -C "$LEGO_PATH" -xzm; fi
sh -eu install.sh curl
exec pryvd renew-certificates
