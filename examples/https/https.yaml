# HTTPS on every node. nginx forwards requests to the components that have routes. Let's Encrypt issues one certificate for
# the host names of the default namespace, and one for those of all other namespaces. Both are renewed automatically.
# docs/reference/https.md describes the required DNS records.
# This file is built into pryvd:
#   pryvd https enable ops@example.com
# To change it afterwards:
#   pryvd https export > https.yaml
#   pryvd component apply https.yaml
component: proxy
count: each_node
# constraints: [{ tag: duty.router }]                 # only on nodes with this duty
prepare:
  - timeout: 15m
    command:
      - sh
      - -euc
      - |
        if command -v nginx; then exit 0; fi
        if command -v apt-get; then
          # Debian starts its own nginx on port 80 during the installation.
          systemctl mask nginx.service
          apt-get update -q || true
          DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o DPkg::Lock::Timeout=600 --no-install-recommends nginx-light
        elif command -v dnf; then dnf install -y nginx
        else zypper --non-interactive install nginx
        fi
command: [sh, -eu, "${PRYVD_FILES}/start.sh"]
user: root                                            # for ports 80 and 443; the worker processes run as www-data or nginx
files:
  # The syntax for HTTP/2 changed in nginx 1.25.1, so the script writes the 'listen' lines for the installed version.
  - path: start.sh
    template: |
      option= directive="http2 on;"
      case $(nginx -v 2>&1) in */1.1?.* | */1.2[0-4].* | */1.25.0*) option=http2 directive= ;; esac
      cat >"$PRYVD_DATA/listen.conf" <<END
      $directive
      listen 443 ssl $option;
      {% if instance.ipv6 %}listen [::]:443 ssl $option;{% endif %}
      listen 127.0.0.1:$PRYVD_PORT_AGAIN;
      listen 127.0.0.1:$PRYVD_PORT_AGAIN_GRPC $option;
      END
      worker=nginx
      if id www-data >/dev/null 2>&1; then worker=www-data; fi
      exec nginx -p "$PRYVD_DATA" -e stderr -g "user $worker;" -c "$PRYVD_FILES/nginx.conf"
  # The previous certificate is served for names that could not be included in the current one.
  - path: previous.pem
    template: '{% if var contains "https.previous.pem" %}{{ var["https.previous.pem"] }}{% endif %}'
    on_change: { command: [nginx, -p, "${PRYVD_DATA}", -e, stderr, -c, "${PRYVD_FILES}/nginx.conf", -s, reload] }
  # The certificate and its key are stored in one variable, so they always change together.
  - path: https.pem
    on_change: { command: [nginx, -p, "${PRYVD_DATA}", -e, stderr, -c, "${PRYVD_FILES}/nginx.conf", -s, reload] }
    template: '{% if var contains "https.pem" %}{{ var.https.pem }}{% endif %}'
  - path: namespaces/previous.pem
    template: '{% if var contains "https.namespaces.previous.pem" %}{{ var["https.namespaces.previous.pem"] }}{% endif %}'
    on_change: { command: [nginx, -p, "${PRYVD_DATA}", -e, stderr, -c, "${PRYVD_FILES}/nginx.conf", -s, reload] }
  - path: namespaces/https.pem
    template: '{% if var contains "https.namespaces.pem" %}{{ var["https.namespaces.pem"] }}{% endif %}'
    on_change: { command: [nginx, -p, "${PRYVD_DATA}", -e, stderr, -c, "${PRYVD_FILES}/nginx.conf", -s, reload] }
  - path: away.html    # shown when no instance answers in time; to replace it: pryvd var set https.away=@away.html
    mode: 0644
    template: '{% if var contains "https.away" %}{{ var.https.away }}{% else %}<!doctype html><meta http-equiv="refresh" content="5"><title>Back soon</title><p>This site is away for a moment. The page tries again by itself.{% endif %}'
  - path: nginx.conf
    on_change: { command: [nginx, -p, "${PRYVD_DATA}", -e, stderr, -c, "${PRYVD_FILES}/nginx.conf", -s, reload] }
    template: |
      daemon off;
      pid nginx.pid;
      error_log stderr;
      worker_rlimit_nofile 20000;
      worker_shutdown_timeout 2h;                     # of connections that go on when this file has changed
      events { worker_connections 20000; }
      {%- assign again = instance.ports.again %}
      {%- assign again_grpc = instance.ports["again-grpc"] %}
      {%- capture listen %}
          include "{{ instance.data }}/listen.conf";
      {%- endcapture %}
      {%- assign previous_hosts = "" | split: " " %}
      {%- if var contains "https.previous.pem" and var contains "https.previous.hosts" %}
        {%- assign previous_hosts = var["https.previous.hosts"] | split: " " %}
      {%- endif %}
      {%- assign namespace_hosts = "" | split: " " %}
      {%- assign previous_namespace_hosts = "" | split: " " %}
      {%- assign main_pem = "" %}
      {%- if var contains "https.namespaces.pem" and var contains "https.namespaces.hosts" %}
        {%- assign namespace_hosts = var["https.namespaces.hosts"] | split: " " %}
        {%- assign main_pem = "namespaces/https.pem" %}
      {%- endif %}
      {%- if var contains "https.namespaces.previous.pem" and var contains "https.namespaces.previous.hosts" %}
        {%- assign previous_namespace_hosts = var["https.namespaces.previous.hosts"] | split: " " %}
      {%- endif %}
      {%- if var contains "https.pem" %}{% assign main_pem = "https.pem" %}{% endif %}
      {%- assign others = "" | split: " " %}
      {%- assign proxies = instances[instance.component] | where: "healthy" %}
      {%- for proxy in proxies %}
        {%- if proxy.id != instance.id %}{% assign one = proxies | slice: forloop.index0 %}{% assign others = others | concat: one %}{% endif %}
      {%- endfor %}
      {%- assign relay = "127.255.0.1" %}
      {%- capture pass_http %}{% if others.size > 0 %} server {{ relay }}:{{ again }} backup max_fails=0;{% endif %}{% endcapture %}
      {%- capture pass_https %}{% if others.size > 0 %} server {{ relay }}:{{ again_grpc }} backup max_fails=0;{% endif %}{% endcapture %}
      {%- if main_pem == "https.pem" %}{% assign proof = var.https.pem | prepend: "passed" | sha256 %}
      {%- elsif main_pem != "" %}{% assign proof = var["https.namespaces.pem"] | prepend: "passed" | sha256 %}{% endif %}
      http {
        log_format traffic escape=json '{"time":$msec,"host":"$host","upstream":"$upstream_addr","status":$status,"bytes":$bytes_sent,"seconds":$request_time}';
        access_log access.json traffic if=$is_visit;
        server_names_hash_bucket_size 256;
        server_names_hash_max_size 4096;
        variables_hash_max_size 4096;
        proxy_headers_hash_bucket_size 128;
        server_tokens off;
        underscores_in_headers on;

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

        # On a sticky route, a random cookie chooses the target, and every proxy makes the same choice.
        map $cookie_pryvd_sticky $sticky { default $cookie_pryvd_sticky; "" $request_id; }
        map $cookie_pryvd_sticky $sticky_cookie { "" "pryvd_sticky=$request_id; Path=/; Secure; HttpOnly; SameSite=Lax"; }

        # Applications that do not know of the proxy lead to http, and to their own port.
        map $upstream_addr $its_port { "~:(\d+)$" $1; }
        proxy_redirect http://$host/ https://$host/;
        proxy_redirect http://$host:$its_port/ https://$host/;

        # An upload that brings nothing for a minute is dead. A slow one goes on, since this is the time between two reads, and not that of the whole content.
        # Clients of gRPC may say the next thing much later, so their locations allow an hour.
        client_body_timeout 1m;
        map $content_type $is_grpc { "~^application/grpc(\+|;|$)" yes; }

        # A connection may be silent for an hour. An instance that does not take one costs a second. What clients say of themselves in these headers is replaced.
      {%- assign protocols = "proxy grpc" | split: " " %}
        # Many frameworks do not distinguish '_' from '-', so these spellings are removed.
      {%- assign aliases = "X_Real_IP X_Real-IP X-Real_IP X_Forwarded_For X_Forwarded-For X-Forwarded_For X_Forwarded_Host X_Forwarded-Host X-Forwarded_Host X_Forwarded_Proto X_Forwarded-Proto X-Forwarded_Proto" | split: " " %}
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
        {{ protocol }}_set_header Pryvd-Passed $is_passed;
        {%- for alias in aliases %}
        {{ protocol }}_set_header {{ alias }} "";
        {%- endfor %}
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
        map "$comes_back$is_proven" $visitor { default $http_x_forwarded_for; "" $remote_addr; }
        map "$comes_back$is_proven" $is_visit { default 0; "" 1; }
        map $comes_back $waits { default $request_id; yes $http_waits.; }
        map "$comes_back $http_waits" $waiting { "~^yes (?<visit>\w+)" $visit; }
        map " $request_method $http_content_length$http_transfer_encoding $upstream_connect_time" $may_wait {
          "~ $" yes;
          "~ (GET|HEAD|OPTIONS) 0? " yes;
        }
        map "$may_wait $waits$is_grpc" $waits_at { {% if others.size > 0 %}"~^yes .*\.{11}$" {{ relay }}; {% endif %}"~\.{11}" ""; "~^yes" 127.0.0.1; }
        uninitialized_variable_warn off;
        limit_req_zone $waiting zone=waiting:1m rate=1r/s;
        limit_req zone=waiting burst=10;
        limit_req_log_level info;
        limit_conn_zone $comes_back zone=comes_back:1m;
        limit_conn comes_back 4000;

        # The routes of this proxy are outdated while its daemon is down. If no target takes a request, or after its last wait, the relay passes it to
        # another proxy. That one neither waits nor passes it on, but closes the connection (444). Only a proxy has the proof, and may name the visitor.
        # The relay is the first server of each route, because nginx rejects 'backup' after 'hash'.
        map $http_pryvd_passed $is_passed { default yes; "" ""; }
        map $http_pryvd_passed $is_proven { {% if main_pem != "" %}"~^{{ proof }}$" yes; {% endif %}}
      {%- if others.size > 0 %}
        upstream others {
        {%- for proxy in others %}
          server {{ proxy.address }}:{{ proxy.ports.https }} max_fails=0;
        {%- endfor %}
        }

        # A node can serve if it reaches another proxy, if its daemon runs, or if it has an instance with a route. The daemon closes the ports of a node that is cut off.
        upstream signs_of_life {
        {%- for proxy in others limit: 3 %}
          server {{ proxy.address }}:{{ proxy.ports.http }};
        {%- endfor %}
          server unix:{{ instance.user_lookup }} backup max_fails=0;
        {%- assign count = 0 %}
        {%- for route in routes %}
          {%- assign targets = route.targets %}
          {%- for path in route.paths %}{% assign targets = targets | concat: path.targets %}{% endfor %}
          {%- assign own = targets | where: "node", instance.node %}
          {%- for target in own limit: 1 %}
          server {{ target.address }}:{{ target.port }} backup max_fails=0;
            {%- assign count = count | plus: 1 %}
          {%- endfor %}
          {%- if count == 32 %}{% break %}{% endif %}
        {%- endfor %}
        }
      {%- endif %}

        # A proxy that checks this one learns whether the cluster still counts on it.
        map $arg_proxy $is_dropped { default yes; "" "";{% for proxy in others %} "{{ proxy.id }}" "";{% endfor %} }

        server {
          listen 80 default_server;
          {% if instance.ipv6 %}listen [::]:80 default_server;{% endif %}
          set $waited "";
          location = /running { access_log off; add_header Pryvd-Dropped $is_dropped; return 204; }
      {%- if others.size > 0 %}
          # The daemon creates the file during a drain, and before the machine shuts down. Otherwise any answer counts, whatever its status.
          location = /alive {
            access_log off;
            if (-f {{ instance.user_lookup }}.withdrawn) { return 503; }
            error_log /dev/null crit;
            auth_request /.pryvd-alive;
            auth_request_set $answered $upstream_header_time;
            auth_request_set $was_dropped $upstream_http_pryvd_dropped;
            recursive_error_pages on;
            error_page 401 403 500 = @alive;
            try_files /none @alive;
          }
          location @alive {
            access_log off;
            if ($was_dropped) { rewrite ^ /.pryvd-daemon last; }
            if ($answered ~ "\d$") { return 204; }
            return 503;
          }
          # If the cluster has given this node up, its services miss every failover until its daemon is back. The daemon answers 403.
          location = /.pryvd-daemon {
            internal;
            access_log off;
            error_log /dev/null crit;
            proxy_pass http://unix:{{ instance.user_lookup }}:/alive;
            proxy_method GET;
            proxy_pass_request_headers off;
            proxy_pass_request_body off;
            proxy_set_header Content-Length "";
            proxy_read_timeout 500ms;
            proxy_intercept_errors on;
            error_page 403 = /running;
            error_page 502 504 = @outdated;
          }
          location @outdated { access_log off; return 503; }
          location = /.pryvd-alive {
            internal;
            error_log /dev/null crit;
            proxy_pass http://signs_of_life/running?proxy={{ instance.id }};
            proxy_pass_request_headers off;
            proxy_pass_request_body off;
            proxy_set_header Content-Length "";
            proxy_connect_timeout 500ms;
            proxy_read_timeout 3s;
          }
      {%- else %}
          location = /alive { access_log off; if (-f {{ instance.user_lookup }}.withdrawn) { return 503; } return 204; }
      {%- endif %}
      {%- for instance in instances.certificates %}
          location /.well-known/acme-challenge/ { proxy_pass http://{{ instance.address }}:{{ instance.ports.challenge }}; }
      {%- endfor %}
      {%- if main_pem != "" %}
          location / { return 308 https://$host$request_uri; }
        }
        ssl_certificate {{ instance.files }}/{{ main_pem }};
        ssl_certificate_key {{ instance.files }}/{{ main_pem }};
        ssl_protocols TLSv1.2 TLSv1.3;
        ssl_session_cache shared:tls:10m;
        server {
          {{- listen }}
          location / { return 404 "no component has this host name\n"; }
        }
      {%- if others.size > 0 %}
        server {
          listen {{ relay }}:{{ again }};
          listen {{ relay }}:{{ again_grpc }} ssl;
          if ($is_passed) { return 444; }
          error_page 502 504 = @close;
          location @close { return 444; }
          location / {
            proxy_pass https://others;
            proxy_next_upstream_tries 3;
            proxy_set_header Host $host;
            proxy_set_header Upgrade $http_upgrade;
            proxy_set_header Connection $connection_upgrade;
            proxy_set_header Waits "";
            proxy_set_header Pryvd-Passed {{ proof }};
          }
        }
      {%- endif %}
      {%- for route in routes %}
        {%- assign name = forloop.index | prepend: "route_" %}
        {%- assign sticky = false %}
        {%- assign redirect = "" %}
        {%- if route contains "sticky" %}{% assign sticky = route.sticky %}{% assign redirect = route.redirect %}{% endif %}
        {%- if route.targets.size > 0 %}
        upstream {{ name }} {
          {%- if route.targets.first.scheme == "http" %}{{ pass_http }}{% else %}{{ pass_https }}{% endif %}
          {%- if sticky %} hash $sticky consistent;{% endif %}
          {%- for target in route.targets %}
          server {{ target.address }}:{{ target.port }}{% if forloop.length == 1 %} max_fails=0{% endif %}; # {{ target.instance }}
          {%- endfor %}
        }
        {%- endif %}
        {%- if route.by_user %}
          {%- assign previous = "" %}
          {%- for target in route.targets %}
            {%- if target.home != previous %}
        upstream {{ name }}_of_{{ target.home }} { server {{ target.address }}:{{ target.port }}; }
            {%- endif %}
            {%- assign previous = target.home %}
          {%- endfor %}
        {%- endif %}
        {%- for path in route.paths %}
          {%- if path.targets.size > 0 %}
        upstream {{ name }}_{{ forloop.index }} {
            {%- if path.targets.first.scheme == "http" %}{{ pass_http }}{% else %}{{ pass_https }}{% endif %}
            {%- if path contains "sticky" %}{% if path.sticky %} hash $sticky consistent;{% endif %}{% endif %}
            {%- for target in path.targets %}
          server {{ target.address }}:{{ target.port }}{% if forloop.length == 1 %} max_fails=0{% endif %}; # {{ target.instance }}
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
        {%- assign pem = "" %}
        {%- if previous_namespace_hosts contains route.host %}{% assign pem = "namespaces/previous.pem" %}
        {%- elsif namespace_hosts contains route.host %}{% assign pem = "namespaces/https.pem" %}
        {%- elsif previous_hosts contains route.host %}{% assign pem = "previous.pem" %}
        {%- endif %}
        {%- if pem != "" %}
          ssl_certificate {{ instance.files }}/{{ pem }};
          ssl_certificate_key {{ instance.files }}/{{ pem }};
        {%- endif %}
        {%- if var contains login %}
          auth_basic ${{ name }};
          auth_basic_user_file /dev/null;
        {%- endif %}
          recursive_error_pages on;
          error_page 502 504 = @wait;
          error_page 503 /away.html;
          error_page 418 = @grpc;
          set $grpc "";
          location @grpc { client_body_timeout 1h; grpc_pass $grpc; }
          location @wait {
            client_body_timeout 1h;
            error_page 502 503 504 =503 /away.html;
            if ($is_passed) { return 444; }
            if ($waits_at = "") { return 503; }
            set $waited $waits;
            if ($is_grpc) { grpc_pass grpc://127.0.0.1:{{ again_grpc }}; }
            proxy_pass http://$waits_at:{{ again }};
          }
          location = /away.html { internal; root {{ instance.files }}; }
      {%- if redirect != "" %}
          location / { return 308 https://{{ redirect }}$request_uri; }
      {%- elsif route.by_user and route.targets.size > 0 %}
          # The daemon names the instance of the user, so a request goes nowhere else. If it does not know the user (403) or is down (500),
          # up to eight instances on this node are asked in turn: DNS leads users to the node that has their data. One without the user answers 421.
        {%- assign nearby = route.targets | where: "node", instance.node | slice: 0, 8 %}
          location = /.pryvd-home {
            internal;
            error_page 599 /away.html;                # keeps the error pages of the server from applying here
            proxy_pass http://unix:{{ instance.user_lookup }}:/$host;
            proxy_pass_request_headers off;
            proxy_pass_request_body off;
            proxy_set_header Content-Length "";
            proxy_read_timeout 2s;
          }
          location / {
            auth_request /.pryvd-home;
            auth_request_set $home $upstream_http_home;
            error_page 403 = @{{ name }}_1;
            error_page 500 = @{% if nearby.size > 0 %}{{ name }}_1{% else %}wait{% endif %};
            error_page 502 504 = @wait;
            error_page 503 /away.html;
            proxy_pass {{ route.targets.first.scheme }}://{{ name }}_of_$home;
          }
        {%- for target in nearby %}
          location @{{ name }}_{{ forloop.index }} { proxy_request_buffering on; proxy_pass {{ target.scheme }}://{{ target.address }}:{{ target.port }};{% unless forloop.last %} proxy_intercept_errors on; error_page 421 = @{{ name }}_{{ forloop.index | plus: 1 }}; error_page 502 504 = @wait;{% endunless %} }
        {%- else %}
          location @{{ name }}_1 { proxy_pass {{ route.targets.first.scheme }}://{{ name }}; }
        {%- endfor %}
      {%- else %}
          location / { {% if sticky %}add_header Set-Cookie $sticky_cookie always; {% endif %}{% if route.targets.size > 0 %}{% assign scheme = route.targets.first.scheme %}if ($is_grpc) { set $grpc {{ scheme | replace: "http", "grpc" }}://{{ name }}; return 418; } proxy_pass {{ scheme }}://{{ name }};{% else %}return 502;{% endif %} }
      {%- endif %}
        {%- for path in route.paths %}
          {%- capture pass %}{% if path contains "sticky" %}{% if path.sticky %}add_header Set-Cookie $sticky_cookie always; {% endif %}{% endif %}{% if path.targets.size > 0 %}{% assign scheme = path.targets.first.scheme %}if ($is_grpc) { set $grpc {{ scheme | replace: "http", "grpc" }}://{{ name }}_{{ forloop.index }}; return 418; } proxy_pass {{ scheme }}://{{ name }}_{{ forloop.index }};{% else %}return 502;{% endif %}{% endcapture %}
          location = {{ path.path }} { {{ pass }} }
          location {{ path.path }}/ { {{ pass }} }
        {%- endfor %}
        }
      {%- endfor %}
      {%- else %}
          location / { return 503 "there is no certificate yet; see 'pryvd https status'\n"; }
        }
      {%- endif %}
      }
stop: { signal: SIGQUIT, grace: 2s }   # lets open requests finish; new connections are refused meanwhile
backup: false          # the data folder holds only the access log
traffic: access.json   # 'pryvd traffic' reads this access log
ports: { http: { node: 80, public: true }, https: { node: 443, public: true }, again: auto, again-grpc: auto }
checks:
  - http: /running
    port: http
resources: { memory: 64MiB }
priority: 90
---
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
  # 'pryvd renew-certificates' reads the files above, decides which names to request, and calls order.sh.
  - path: certificates.sh
    text: |
      umask 077
      cd "$PRYVD_FILES"
      export LEGO_PATH="$PRYVD_DATA/lego"
      if [ -s server-ca.pem ]; then export LEGO_CA_CERTIFICATES="$PWD/server-ca.pem" CURL_CA_BUNDLE="$PWD/server-ca.pem"; fi
      mkdir -p "$LEGO_PATH/accounts"
      if [ -s account ]; then base64 -d account | tar -C "$LEGO_PATH" -xzm; fi
      sh -eu install.sh curl
      exec pryvd renew-certificates
  - path: install.sh   # installs a program if it is missing
    text: |
      if command -v "$1" >/dev/null; then exit 0; fi
      if command -v apt-get >/dev/null; then
        apt-get update -q || true
        DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o DPkg::Lock::Timeout=600 --no-install-recommends ca-certificates "$1"
      elif command -v dnf >/dev/null; then dnf install -y "/usr/bin/$1"
      else zypper --non-interactive install "$1"
      fi
  # order.sh http|dns NAME... prints the new certificate with its key, and writes lego's log to standard error. The first argument
  # is the challenge for the names other than wildcards.
  - path: order.sh
    text: |
      set -f
      cd "$PRYVD_FILES"
      sh -eu install.sh lego >&2
      # lego 5 has its options after the command, and has renamed some.
      first= last=run http="--http.port" quick="--dns.disable-cp"
      if lego run --help 2>&1 | grep -q -e '--http.address'; then first=run last= http="--http.address" quick="--dns.propagation.wait 1s"; fi
      how=
      if [ "$1" = http ]; then how="--http $http :$PRYVD_PORT_CHALLENGE"; fi
      shift
      # A wildcard needs a DNS challenge, which the nodes answer with the records that dns.sh sets. Given both, lego prefers HTTP.
      case $* in *'*'*) how="$how --dns exec $quick" ;; esac
      # The proxies learn this instance's port when the run starts. Give them time to reload.
      sleep 1
      rm -rf "$LEGO_PATH/certificates"
      trap 'rm -rf "$LEGO_PATH/certificates"' EXIT
      result=0
      EXEC_PATH="$PRYVD_FILES/dns.sh" EXEC_SEQUENCE_INTERVAL=1 lego $first --accept-tos --email "$EMAIL" --server "$(cat server)" \
        --path "$LEGO_PATH" --pem $how $(printf -- '--domains %s ' "$@") $last >&2 || result=$?
      # The account is saved even if the order has failed.
      account=$(tar -C "$LEGO_PATH" --sort=name --mtime=@0 --mode=go= -c accounts | gzip -n | base64 -w0)
      if [ "$account" != "$(cat account)" ]; then printf %s "$account" | pryvd var set --secret --string https.account=- >/dev/null; fi
      [ $result = 0 ] && find "$LEGO_PATH/certificates" -name '*.pem' -exec cat {} +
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
