# Debian's nginx with a configuration generated at startup. Requires: apt-get install nginx-light
component: nginx
command:
  - sh
  - -c
  - |
    case "$PRYVD_BIND" in *:*) address="[$PRYVD_BIND]" ;; *) address=$PRYVD_BIND ;; esac
    cd "$PRYVD_DATA" && mkdir -p tmp && cat > nginx.conf <<END
    daemon off; master_process off; pid nginx.pid; error_log stderr;
    events {}
    http {
      access_log off;
      client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
      server { listen $address:$PRYVD_PORT_HTTP; location / { return 200 "nginx on $PRYVD_NODE\n"; } }
    }
    END
    exec nginx -p "$PRYVD_DATA" -c "$PRYVD_DATA/nginx.conf"
ports: { http: auto }
checks:
  - http: /
    every: 1s
home: anywhere
exclusive: false   # stateless, so it needs no lease
resources: { memory: 32MiB }
routes:
  www.example: http
