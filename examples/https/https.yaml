# HTTPS on every node. nginx forwards requests to the components that have routes. One certificate for their host names is
# obtained from Let's Encrypt and renewed automatically. docs/https.md describes the required DNS records.
#   apt-get install nginx-light lego curl             # on each node
#   systemctl disable --now nginx                     # on each node: Debian's own nginx service would occupy port 80
#   pryvd var set https.email=ops@example.com
#   pryvd component apply https.yaml
#   pryvd component trigger certificates              # obtains the first certificate now; renewal is automatic
component: proxy
count: each_node
# constraints: [{ tag: duty.router }]                 # only on nodes with this duty
command: [nginx, -p, "${PRYVD_DATA}", -e, stderr, -c, "${PRYVD_FILES}/nginx.conf"]
user: root                                            # for ports 80 and 443; the worker processes run as www-data
files:
  # The certificate and its key are stored in one variable, so they always match.
  - path: https.pem
    on_change: { signal: SIGHUP }
    template: '{% if var contains "https.pem" %}{{ var.https.pem }}{% endif %}'
  - path: away.html    # shown when no instance answers in time; to replace it: pryvd var set https.away=@away.html
    mode: 0644
    template: '{% if var contains "https.away" %}{{ var.https.away }}{% else %}<!doctype html><meta http-equiv="refresh" content="5"><title>Back soon</title><p>This site is away for a moment. The page tries again by itself.{% endif %}'
  - path: nginx.conf
    on_change: { signal: SIGHUP }
    template: |
      user www-data;
      daemon off;
      pid nginx.pid;
      error_log stderr;
      worker_rlimit_nofile 20000;
      worker_shutdown_timeout 2h;                     # of connections that go on when this file has changed
      events { worker_connections 20000; }
      {%- assign again = instance.ports.again %}
      {%- assign again_grpc = instance.ports["again-grpc"] %}
      {%- capture listen %}
          listen 443 ssl http2;
          {% if instance.ipv6 %}listen [::]:443 ssl http2;{% endif %}
          listen 127.0.0.1:{{ again }};
          listen 127.0.0.1:{{ again_grpc }} http2;
      {%- endcapture %}
      http {
        log_format traffic escape=json '{"time":$msec,"host":"$host","upstream":"$upstream_addr","status":$status,"bytes":$bytes_sent,"seconds":$request_time}';
        access_log access.json traffic if=$is_visit;
        server_names_hash_bucket_size 256;
        server_tokens off;

        # Uploads, answers and events go through at once, whatever their size, and without touching the disk.
        client_max_body_size 0;
        proxy_request_buffering off;
        proxy_buffering off;

        # Logins with many cookies.
        large_client_header_buffers 4 64k;
        proxy_buffer_size 64k;
        proxy_buffers 8 64k;

        # WebSockets.
        map $http_upgrade $connection_upgrade { default upgrade; '' ''; }
        proxy_http_version 1.1;
        proxy_set_header Upgrade $http_upgrade;
        proxy_set_header Connection $connection_upgrade;

        # Applications that do not know of the proxy lead to http, and to their own port.
        map $upstream_addr $its_port { "~:(\d+)$" $1; }
        proxy_redirect http://$host/ https://$host/;
        proxy_redirect http://$host:$its_port/ https://$host/;

        # An upload that brings nothing for a minute is dead. A slow one goes on, since this is the time between two reads, and not that of the whole content.
        client_body_timeout 1m;
        map $content_type $is_grpc { "~^application/grpc(\+|;|$)" yes; }

        # A connection may be silent for an hour. An instance that does not take one costs a second. What clients say of themselves in these headers is replaced.
      {%- assign protocols = "proxy grpc" | split: " " %}
      {%- for protocol in protocols %}
        {{ protocol }}_connect_timeout 1s;
        {{ protocol }}_read_timeout 1h;
        {{ protocol }}_send_timeout 1h;
        {{ protocol }}_set_header Host $host;
        {{ protocol }}_set_header Forwarded "";
        {{ protocol }}_set_header X-Real-IP $visitor;
        {{ protocol }}_set_header X-Forwarded-For $visitor;
        {{ protocol }}_set_header X-Forwarded-Host $host;
        {{ protocol }}_set_header X-Forwarded-Proto https;
        {{ protocol }}_set_header Waits $waited;
      {%- endfor %}
      {%- if var contains "https.behind" %}
        {%- assign networks = var.https.behind | split: " " %}
        {%- for network in networks %}
        set_real_ip_from {{ network }};
        {%- endfor %}
        real_ip_header X-Forwarded-For;
        real_ip_recursive on;
      {%- endif %}

        # While an instance moves or restarts, its visitors wait for up to ten seconds: their requests come back to this proxy each second, at the port 'again' or 'again-grpc',
        # until somebody takes them. One with content does so only while there is no instance that may have begun with it.
        map $server_port $comes_back { {{ again }} yes; {{ again_grpc }} yes; }
        map $comes_back $visitor { default $remote_addr; yes $http_x_forwarded_for; }
        map $comes_back $is_visit { default 1; yes 0; }
        map $comes_back $waits { default $request_id; yes $http_waits.; }
        map "$comes_back $http_waits" $waiting { "~^yes (?<visit>\w+)" $visit; }
        map "$waits $request_method $http_content_length$http_transfer_encoding $upstream_connect_time" $may_wait {
          "~\.{11} " "";
          "~ $" yes;
          "~ (GET|HEAD|OPTIONS) 0? " yes;
        }
        uninitialized_variable_warn off;
        limit_req_zone $waiting zone=waiting:1m rate=1r/s;
        limit_req zone=waiting burst=10;
        limit_req_log_level info;
        limit_conn_zone $comes_back zone=comes_back:1m;
        limit_conn comes_back 4000;

        server {
          listen 80 default_server;
          {% if instance.ipv6 %}listen [::]:80 default_server;{% endif %}
          set $waited "";
          location = /alive { access_log off; return 204; }
      {%- for instance in instances.certificates %}
          location /.well-known/acme-challenge/ { proxy_pass http://{{ instance.address }}:{{ instance.ports.challenge }}; }
      {%- endfor %}
      {%- if var contains "https.pem" %}
          location / { return 308 https://$host$request_uri; }
        }
        ssl_certificate {{ instance.files }}/https.pem;
        ssl_certificate_key {{ instance.files }}/https.pem;
        ssl_session_cache shared:tls:10m;
        server {
          {{- listen }}
          location / { return 404 "no component has this host name\n"; }
        }
      {%- for route in routes %}
        {%- assign name = forloop.index | prepend: "route_" %}
        {%- if route.targets.size > 0 %}
        upstream {{ name }} {
          {%- for target in route.targets %}
          server {{ target.address }}:{{ target.port }}; # {{ target.instance }}
          {%- endfor %}
        }
        {%- endif %}
        {%- for path in route.paths %}
          {%- if path.targets.size > 0 %}
        upstream {{ name }}_{{ forloop.index }} {
            {%- for target in path.targets %}
          server {{ target.address }}:{{ target.port }}; # {{ target.instance }}
            {%- endfor %}
        }
          {%- endif %}
        {%- endfor %}
        {%- assign login = "https.login." | append: route.host %}
        {%- if var contains login %}
          {%- assign people = var[login] | split: " " %}
        map $http_authorization ${{ name }} {
          default "{{ route.host }}";
          {%- for person in people %}
          "~^Basic {{ person | base64_encode | replace: "+", "\+" }}$" off;
          {%- endfor %}
        }
        {%- endif %}
        server {
          {{- listen }}
          server_name {{ route.host }};
        {%- if var contains login %}
          auth_basic ${{ name }};
          auth_basic_user_file /dev/null;
        {%- endif %}
          recursive_error_pages on;
          error_page 502 504 = @wait;
          error_page 503 /away.html;
          error_page 418 = @grpc;
          set $grpc "";
          # Clients of gRPC may say the next thing much later.
          location @grpc { client_body_timeout 1h; grpc_pass $grpc; }
          location @wait {
            client_body_timeout 1h;
            error_page 503 /away.html;
            if ($may_wait = "") { return 503; }
            set $waited $waits;
            if ($is_grpc) { grpc_pass grpc://127.0.0.1:{{ again_grpc }}; }
            proxy_pass http://127.0.0.1:{{ again }};
          }
          location = /away.html { internal; root {{ instance.files }}; }
      {%- if route.by_user and route.targets.size > 0 %}
          # DNS leads users to the node that has their data, so its instances come first. One without the user answers 421, and the next is asked.
        {%- capture order %}{% for target in route.targets %}{% if target.node == instance.node %}{{ target.scheme }}://{{ target.address }}:{{ target.port }} {% endif %}{% endfor %}{% for target in route.targets %}{% unless target.node == instance.node %}{{ target.scheme }}://{{ target.address }}:{{ target.port }} {% endunless %}{% endfor %}{% endcapture %}
        {%- assign order = order | strip | split: " " %}
          proxy_request_buffering on;
        {%- for target in order %}
          location {% if forloop.first %}/{% else %}@{{ name }}_{{ forloop.index }}{% endif %} { proxy_pass {{ target }};{% unless forloop.last %} proxy_intercept_errors on; error_page 421 = @{{ name }}_{{ forloop.index | plus: 1 }}; error_page 502 504 = @wait;{% endunless %} }
        {%- endfor %}
      {%- else %}
          location / { {% if route.targets.size > 0 %}{% assign scheme = route.targets.first.scheme %}if ($is_grpc) { set $grpc {{ scheme | replace: "http", "grpc" }}://{{ name }}; return 418; } proxy_pass {{ scheme }}://{{ name }};{% else %}return 502;{% endif %} }
      {%- endif %}
        {%- for path in route.paths %}
          {%- capture pass %}{% if path.targets.size > 0 %}{% assign scheme = path.targets.first.scheme %}if ($is_grpc) { set $grpc {{ scheme | replace: "http", "grpc" }}://{{ name }}_{{ forloop.index }}; return 418; } proxy_pass {{ scheme }}://{{ name }}_{{ forloop.index }};{% else %}return 502;{% endif %}{% endcapture %}
          location = {{ path.path }} { {{ pass }} }
          location {{ path.path }}/ { {{ pass }} }
        {%- endfor %}
        }
      {%- endfor %}
      {%- else %}
          location / { return 503 "there is no certificate yet: pryvd component trigger certificates\n"; }
        }
      {%- endif %}
      }
traffic: access.json   # 'pryvd traffic' reads this access log
ports: { http: 80, https: 443, again: auto, again-grpc: auto }
checks:
  - http: /alive
    port: http
resources: { memory: 64MiB }
priority: 90
---
# Requests a certificate when a host name is not covered, when two thirds of the certificate's lifetime have passed, or when the
# CA asks for renewal.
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
    template: '{% for route in routes %}{{ route.host }} {% endfor %}'
  - path: server       # to use a CA other than Let's Encrypt: pryvd var set https.server=https://...
    template: '{% if var contains "https.server" %}{{ var.https.server }}{% else %}https://acme-v02.api.letsencrypt.org/directory{% endif %}'
  - path: certificates.sh
    text: |
      set -f
      cd "$PRYVD_FILES"
      server=$(cat server) names=$(cat hosts)
      for host in $(cat routes); do
        # An authority refuses names that another one with a star covers.
        case " $names " in *" $host "* | *" *.${host#*.} "*) continue ;; esac
        case $host in '*'*) continue ;; esac
        # A name that has a certificate does not lose it because it was away for a moment.
        tries=0
        if openssl x509 -noout -checkhost "$host" -in https.pem 2>/dev/null | grep -q 'does match'; then tries=4; fi
        # Other servers answer this too, most of them by leading to https. Only the proxy says 204.
        if [ "$(curl -s -m 5 --retry $tries --retry-connrefused -o /dev/null -w '%{http_code}' "http://$host/alive")" = 204 ]; then names="$names $host"; else echo "$host does not lead here yet, and gets no certificate. If it does for others, add it to https.hosts"; fi
      done

      of() { openssl x509 -noout -in https.pem "$@" 2>/dev/null; }
      seconds() { date -d "$1" +%s; }
      is_due() {
        of -checkend 0 || return 0
        begin=$(seconds "$(of -startdate | cut -d= -f2)") end=$(seconds "$(of -enddate | cut -d= -f2)") now=$(date +%s)
        [ $(((end - now) * 3)) -gt $((end - begin)) ] || return 0
        # What the authority says of this certificate (RFC 9773), where it does.
        info=$(curl -fs -m 10 "$server" | tr -d '\n' | sed -n 's/.*"renewalInfo" *: *"\([^"]*\)".*/\1/p')
        serial=$(of -serial | cut -d= -f2)
        case $serial in [89A-F]*) serial=00$serial ;; esac
        id=$(for hex in $(of -ext authorityKeyIdentifier | tail -n 1 | tr -d ' :' | sed 's/^keyid//') $serial; do printf %s "$hex" | basenc --base16 -d | basenc --base64url | tr -d =; done | paste -sd.)
        from=$(curl -fs -m 10 "$info/$id" | tr -d '\n' | sed -n 's/.*"start" *: *"\([^"]*\)".*/\1/p')
        [ -n "$from" ] && [ "$(seconds "$from")" -le "$now" ]
      }

      # lego 5 has its options after the command, and other words for some.
      first= last=run http="--http.port" quick="--dns.disable-cp"
      if lego run --help 2>&1 | grep -q -e '--http.address'; then first=run last= http="--http.address" quick="--dns.propagation.wait 1s"; fi
      missing= how="--http $http :$PRYVD_PORT_CHALLENGE" has=$(of -ext subjectAltName | tr -d ' ' | tr ',' '\n' | sed 's/^DNS://')
      set --
      for host in $names; do
        set -- "$@" --domains "$host"
        printf '%s\n' "$has" | grep -qxF -e "$host" || missing="$missing $host"
        # Only DNS proves a name with a star: the node answers for what dns.sh sets.
        case $host in '*'*) how="--dns exec $quick" ;; esac
      done
      if [ $# = 0 ]; then echo "no host name leads here yet"; exit 0; fi
      if [ -z "$missing" ] && ! is_due; then echo "the certificate is good until $(of -enddate | cut -d= -f2)"; exit 0; fi
      export EXEC_PATH="$PRYVD_FILES/dns.sh" EXEC_SEQUENCE_INTERVAL=1
      rm -rf "$PRYVD_DATA/new"
      lego $first --accept-tos --email "$EMAIL" --server "$server" --path "$PRYVD_DATA/new" --pem $how "$@" $last
      set +f
      pryvd var set --secret "https.pem=@$(echo "$PRYVD_DATA"/new/certificates/*.pem)"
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
