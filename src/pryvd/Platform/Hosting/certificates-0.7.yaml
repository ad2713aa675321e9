# The component of release 0.7, unchanged. Delete it when 0.7 is no longer the previous release.
# Requests a certificate when a host name is not covered, when two thirds of the certificate's lifetime have passed, or when the
# CA asks for renewal. After 'pryvd https enable', the leader also starts it whenever the host names change.
component: certificates
schedule: "17 * * * *"
restart: { retries: 3, first_delay: 1m, last_delay: 10m }
home: anywhere
exclusive: false
command: [sh, -eu, "${PRYVD_FILES}/certificates.sh"]
user: root             # needed to set cluster variables
environment:
  EMAIL: "${var.https.email}"
files:
  - path: https.pem
    template: '{% if var contains "https.pem" %}{{ var.https.pem }}{% endif %}'
  - path: hosts        # additional names, such as wildcards: pryvd var set https.hosts='*.example.com example.com'
    template: '{% if var contains "https.hosts" %}{{ var.https.hosts }}{% endif %}'
  - path: routes
    template: '{% for route in routes %}{% assign space = "default" %}{% if route contains "namespace" %}{% assign space = route.namespace %}{% endif %}{% if space == "default" %}{{ route.host }} {% endif %}{% endfor %}'
  - path: server       # to use a CA other than Let's Encrypt: pryvd var set https.server=https://...
    template: '{% if var contains "https.server" %}{{ var.https.server }}{% else %}https://acme-v02.api.letsencrypt.org/directory{% endif %}'
  - path: server-ca.pem
    template: '{% if var contains "https.server_ca" %}{{ var.https.server_ca }}{% endif %}'
  - path: account      # the account at the CA, as an archive in Base64; authorities allow few new accounts
    template: '{% if var contains "https.account" %}{{ var.https.account }}{% endif %}'
  - path: previous.pem
    template: '{% if var contains "https.previous.pem" %}{{ var["https.previous.pem"] }}{% endif %}'
  - path: backoff      # the line "HOST FAILURES NEXT_ATTEMPT CIRCUMSTANCES ERROR" for each name that the CA has refused
    template: '{% if var contains "https.backoff" %}{{ var.https.backoff }}{% endif %}'
  # The other namespaces have a certificate of their own, so that they cannot change or delay that of production.
  - path: namespaces/routes
    template: '{% for route in routes %}{% if route contains "namespace" %}{% if route.namespace != "default" %}{{ route.host }} {% endif %}{% endif %}{% endfor %}'
  - path: namespaces/https.pem
    template: '{% if var contains "https.namespaces.pem" %}{{ var["https.namespaces.pem"] }}{% endif %}'
  - path: namespaces/previous.pem
    template: '{% if var contains "https.namespaces.previous.pem" %}{{ var["https.namespaces.previous.pem"] }}{% endif %}'
  - path: namespaces/backoff
    template: '{% if var contains "https.namespaces.backoff" %}{{ var["https.namespaces.backoff"] }}{% endif %}'
  - path: namespaces/issued    # when the certificates of the last week were issued
    template: '{% if var contains "https.namespaces.issued" %}{{ var["https.namespaces.issued"] }}{% endif %}'
  - path: namespaces/per-week  # Let's Encrypt issues 50 new certificates a week for a domain, and production needs some of them
    template: '{% if var contains "https.namespaces.per_week" %}{{ var["https.namespaces.per_week"] }}{% else %}30{% endif %}'
  - path: certificates.sh
    text: |
      set -f
      umask 077
      cd "$PRYVD_FILES"
      server=$(cat server) data=$PRYVD_DATA/lego
      mkdir -p "$data/accounts"
      current=$data/https.pem previous=$data/previous.pem problems=$data/problems backoff=$data/backoff
      : >"$problems"
      if [ -s server-ca.pem ]; then export LEGO_CA_CERTIFICATES="$PWD/server-ca.pem" CURL_CA_BUNDLE="$PWD/server-ca.pem"; fi

      # Installs the given programs if they are missing. Their packages have the same names, except on Fedora.
      need() {
        absent=$(for program; do command -v "$program" >/dev/null || echo "$program"; done)
        if [ -z "$absent" ]; then return 0; fi
        if command -v apt-get >/dev/null; then
          apt-get update -q || true
          DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o DPkg::Lock::Timeout=600 --no-install-recommends ca-certificates $absent
        elif command -v dnf >/dev/null; then dnf install -y $(printf '/usr/bin/%s ' $absent)
        else zypper --non-interactive install $absent
        fi
      }
      seconds() { date -d "$1" +%s; }
      of() { openssl x509 -noout -in "$current" "$@" 2>/dev/null; }
      covers() { [ -s "$1" ] && openssl x509 -noout -in "$1" -checkhost "$(echo "$2" | sed 's/^\*/any-name/')" 2>/dev/null | grep -q 'does match'; }
      expiry() { seconds "$(openssl x509 -noout -in "$1" -enddate | cut -d= -f2)"; }
      # Sets a variable only if its value differs, because each change is an event.
      store() { [ "$(pryvd var get "$1" 2>/dev/null || true)" = "$2" ] || printf %s "$2" | pryvd var set --string "$1=-" >/dev/null; }

      # Turns to one of the two certificates, given the prefix of its variables and the folder of its files. The files are copied
      # because they may change during the run.
      use() {
        prefix=$1
        cp "$2/https.pem" "$2/previous.pem" "$data"
        awk NF "$2/backoff" >"$backoff"
      }

      # Collects the line "HOST STATE EXPIRY DETAIL" for each name, which 'pryvd https status' shows, and stores the names that need
      # the previous certificate.
      report() {
        kept= served=
        for host in $all; do
          expires=0
          if covers "$current" "$host"; then expires=$(expiry "$current") served="$served $host"
          elif covers "$previous" "$host"; then expires=$(expiry "$previous") kept="$kept $host"
          fi
          lines=$(printf '%s\n' "$lines"; awk -v host="$host" -v expires="$expires" '
            $1 == host { $2 = $2 " " expires; line = $0 } END { print (line ? line : host " ok " expires) }' "$problems")
        done
        if [ $prefix != https ]; then store $prefix.hosts "${served# }"; fi
        store $prefix.backoff "$(cat "$backoff")"
        store $prefix.previous.hosts "${kept# }"
      }

      # Other servers answer this request too, mostly with a redirect. Only the proxy answers 204.
      is_routed() { [ "$(curl -s -m 5 --retry "$2" --retry-connrefused -o /dev/null -w '%{http_code}' "http://$1/alive")" = 204 ]; }

      # Let's Encrypt blocks a name after 1,152 failures in a row, and forgives one a day. From the fourth failure on, a name therefore
      # waits for an hour, and then twice as long each time, up to a day. The wait ends early if the circumstances change.
      circumstances() { if is_routed "$1" 0; then echo "routed,$server"; else echo "not_routed,$server"; fi; }
      back_off() {
        failures=$(awk -v host="$1" '$1 == host { count = $2 } END { print count + 1 }' "$backoff")
        hours=$((failures < 4 ? 0 : failures > 8 ? 24 : 1 << (failures - 4)))
        forget "$1"
        printf '%s\n' "$1 $failures $(($(date +%s) + hours * 3600)) $(circumstances "$1") $2" >>"$backoff"
      }
      forget() { awk -v hosts=" $* " '!index(hosts, " " $1 " ")' "$backoff" >"$backoff.new"; mv "$backoff.new" "$backoff"; }
      skip_waiting() {
        while read -r host _ next before error; do
          left=$((next - $(date +%s)))
          if ! printf '%s\n' $all | grep -qxF -e "$host"; then forget "$host"; fi
          case " $names " in *" $host "*) ;; *) continue ;; esac
          # A wait of more than a day comes from a clock that was wrong.
          if [ $left -le 0 ] || [ $left -gt 86400 ] || [ "$before" != "$(circumstances "$host")" ]; then continue; fi
          names=$(printf '%s\n' $names | grep -vxF -e "$host" | xargs)
          printf '%s\n' "$host refused $error (not requested again before $(date -u -d "@$next" '+%F %R') UTC; 'pryvd var delete $prefix.backoff' ends the wait)" >>"$problems"
        done <"$backoff"
      }

      # Adds those of the given names to $names that can get a certificate.
      add_routes() {
        for host; do
          # An authority refuses names that a wildcard in the same request covers.
          case " $names " in *" $host "* | *" *.${host#*.} "*) continue ;; esac
          case $host in '*'*) covers "$current" "$host" || echo "$host wildcard" >>"$problems"; continue ;; esac
          # A name that has a certificate does not lose it because it was unreachable for a moment.
          tries=0
          if covers "$current" "$host"; then tries=4; fi
          if is_routed "$host" $tries; then
            names="$names $host"
          else
            echo "$host does not lead here yet, and gets no certificate. If it does for others, add it to https.hosts"
            echo "$host not_routed" >>"$problems"
          fi
        done
      }

      # Keeps $names within the authority's limits. Names that the certificate already has come first.
      limit_names() {
        issued=$(xargs -n 1 <namespaces/issued | awk -v since=$(($(date +%s) - 7 * 86400)) '$1 > since')
        wanted=$names names= new=
        for host in $wanted; do
          if covers "$current" "$host"; then names="$names $host"; else new="$new $host"; fi
        done
        for host in $new; do
          if [ "$(echo $issued | wc -w)" -ge "$(cat namespaces/per-week)" ]; then
            echo "$host limited the namespaces have had $(cat namespaces/per-week) new certificates within a week" >>"$problems"
          elif [ "$(echo $names | wc -w)" -ge 100 ]; then
            echo "$host limited the certificate of the namespaces has 100 names" >>"$problems"
          else
            names="$names $host"
          fi
        done
      }

      is_due() {
        of -checkend 0 >/dev/null || return 0
        begin=$(seconds "$(of -startdate | cut -d= -f2)") end=$(expiry "$current") now=$(date +%s)
        [ $(((end - now) * 3)) -gt $((end - begin)) ] || return 0
        # The authority may ask for an early renewal (RFC 9773).
        info=$(curl -fs -m 10 "$server" | tr -d '\n' | sed -n 's/.*"renewalInfo" *: *"\([^"]*\)".*/\1/p')
        [ -n "$info" ] || return 1
        serial=$(of -serial | cut -d= -f2)
        case $serial in [89A-F]*) serial=00$serial ;; esac
        id=$(for hex in $(of -ext authorityKeyIdentifier | tail -n 1 | tr -d ' :' | sed 's/^keyid//') $serial; do printf %s "$hex" | basenc --base16 -d | basenc --base64url | tr -d =; done | paste -sd.)
        from=$(curl -fs -m 10 "$info/$id" | tr -d '\n' | sed -n 's/.*"start" *: *"\([^"]*\)".*/\1/p')
        [ -n "$from" ] && [ "$(seconds "$from")" -le "$now" ]
      }
      needs_request() {
        [ -n "$names" ] || return 1
        for host in $names; do covers "$current" "$host" || return 0; done
        is_due
      }

      archive() { tar -C "$data" --sort=name --mtime=@0 --mode=go= -c accounts | gzip -n | base64 -w0; }
      # Requests a certificate for $names, and saves the account even if the request fails.
      request() {
        # lego 5 has its options after the command, and has renamed some.
        first= last=run http="--http.port" quick="--dns.disable-cp"
        if lego run --help 2>&1 | grep -q -e '--http.address'; then first=run last= http="--http.address" quick="--dns.propagation.wait 1s"; fi
        how="--http $http :$PRYVD_PORT_CHALLENGE"
        set --
        # The first name becomes the common name, which has at most 64 characters.
        common=$(printf '%s\n' $names | awk 'length <= 64 { print; exit }')
        for host in $common $(printf '%s\n' $names | grep -vxF -e "$common"); do
          set -- "$@" --domains "$host"
          # A wildcard needs a DNS challenge. The nodes answer it with the records that dns.sh sets.
          case $host in '*'*) how="--dns exec $quick" ;; esac
        done
        rm -rf "$data/certificates"
        result=0
        EXEC_PATH="$PRYVD_FILES/dns.sh" EXEC_SEQUENCE_INTERVAL=1 \
          lego $first --accept-tos --email "$EMAIL" --server "$server" --path "$data" --pem $how "$@" $last >"$data/log" 2>&1 || result=$?
        cat "$data/log"
        if [ "$(archive)" != "$saved" ]; then
          saved=$(archive)
          printf %s "$saved" | pryvd var set --secret --string https.account=- >/dev/null
        fi
        return $result
      }
      # Prints the error that concerns a name. lego puts the name in brackets if its challenge fails. If the authority rejects the
      # order itself, the error mentions the name.
      error_for() {
        errors=$(grep -v '\[INFO\]' "$data/log" || true)
        if printf '%s\n' "$errors" | grep -q '^\[[^]]*\] '; then
          printf '%s\n' "$errors" | awk -v tag="[$1]" '$1 == tag'
        else
          printf '%s\n' "$errors" | awk -v host="$1" '/acme:error:/ { n = split($0, word, /[^A-Za-z0-9.*-]+/); for (i = 1; i <= n; i++) if (word[i] == host) print }'
        fi | summary
      }
      summary() { tail -n 1 | sed 's/.*acme:error://; s/^[0-9/]* [0-9:]* //' | tr -cd '[:print:]' | cut -c1-300; }
      install() {
        new=$(find "$data/certificates" -name '*.pem')
        for host in $all; do
          if covers "$current" "$host" && ! covers "$new" "$host"; then
            pryvd var set --secret "$prefix.previous.pem=@$current" >/dev/null
            cp "$current" "$previous"
            break
          fi
        done
        # While the certificate changes, the previous one serves each name that the old or the new one lacks.
        kept=
        for host in $all; do
          if covers "$current" "$host" && covers "$new" "$host"; then continue; fi
          if covers "$previous" "$host"; then kept="$kept $host"; fi
        done
        store $prefix.previous.hosts "${kept# }"
        cp "$new" "$current"
        pryvd var set --secret "$prefix.pem=@$current"
        if [ $prefix != https ]; then store $prefix.issued "$(echo $issued $(date +%s))"; fi
      }

      obtain() {
        if [ -s "$backoff" ] && needs_request; then skip_waiting; fi
        while needs_request; do
          if [ -z "$saved" ]; then
            need lego
            if [ -s account ]; then base64 -d account | tar -C "$data" -xzm; fi
            saved=$(cat account; [ -s account ] || archive)
            # The proxies learn this instance's port when the run starts. Give them time to reload.
            sleep 1
          fi
          if request; then forget $names; install; break; fi
          if [ -z "$is_registered_again" ] && grep -q accountDoesNotExist "$data/log"; then
            is_registered_again=yes
            find "$data/accounts" -name account.json -delete
            continue
          fi
          # Try again without the names that were refused. Any other failure ends the run.
          accepted=
          for host in $names; do
            error=$(error_for "$host")
            if [ -z "$error" ]; then accepted="$accepted $host"; continue; fi
            echo "$host refused $error" >>"$problems"
            back_off "$host" "$error"
          done
          if [ "$(echo $accepted)" = "$(echo $names)" ]; then
            error=$(summary <"$data/log")
            for host in $names; do echo "$host failed $error" >>"$problems"; done
            break
          fi
          names=$accepted
        done
      }

      need curl openssl
      saved= is_registered_again= lines=
      use https .
      names=$(xargs <hosts) all=$(cat hosts; echo; cat routes)
      all=$(printf '%s\n' $all | sort -u)
      add_routes $(cat routes)
      obtain
      # The host name of another namespace needs nothing more if this certificate covers it, for example with a wildcard.
      others=
      for host in $(cat namespaces/routes); do
        if printf '%s\n' $all | grep -qxF -e "$host"; then continue; fi
        if covers "$current" "$host"; then all="$all $host"; else others="$others $host"; fi
      done
      report
      if [ -s "$current" ]; then echo "the certificate is good until $(of -enddate | cut -d= -f2)"; else echo "there is no certificate yet"; fi

      if [ -n "$others" ] || [ -s namespaces/https.pem ]; then
        use https.namespaces namespaces
        names= all=$others
        add_routes $others
        limit_names
        obtain
        report
      fi
      store https.status "$(printf '%s\n' "$lines" | sed '/^$/d')"
      rm -rf "$current" "$previous" "$data/certificates"
      ! grep -E '^[^ ]+ (refused|failed)' "$problems"
  - path: dns.sh       # lego calls this with 'present' or 'cleanup', a record name and a TXT value
    mode: 0700
    text: |
      #!/bin/sh
      name=dns_txt.${2%.}
      case $1 in
        present) pryvd var set --string "$name=$(pryvd var get "$name" 2>/dev/null; echo "$3")" ;;
        cleanup) pryvd var delete "$name" || true ;;
      esac
ports: { challenge: auto }
