# shellcheck shell=sh
while read -r address url; do
  if [ "$address" = "$2" ] && curl -gfso /dev/null --noproxy '*' -m 1.5 "$url"; then exit 0; fi
done <"$1"
exit 1
