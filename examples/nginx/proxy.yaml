# nginx as a reverse proxy for all components that have routes. The configuration is rendered again whenever the set of healthy
# instances changes, and nginx reloads it without dropping connections. Requires: apt-get install nginx-light
# The port is public and has no TLS, so every component with a route needs its own login.
#   curl -H 'Host: www.example' http://NODE:8080/
component: proxy
command: [nginx, -p, "${PRYVD_DATA}", -e, stderr, -c, "${PRYVD_FILES}/nginx.conf"]
user: www-data
files:
  - path: nginx.conf
    on_change: { command: [nginx, -p, "${PRYVD_DATA}", -e, stderr, -c, "${PRYVD_FILES}/nginx.conf", -s, reload] }
    template: |
      daemon off;
      pid nginx.pid;
      error_log stderr;
      events {}
      http {
        log_format traffic escape=json '{"time":$msec,"host":"$host","upstream":"$upstream_addr","status":$status,"bytes":$bytes_sent,"seconds":$request_time}';
        access_log access.json traffic;
        client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
        server_names_hash_bucket_size 256;
        proxy_set_header Host $host;
        proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
        server {
          listen {{ instance.bind }}:{{ instance.ports.http }} default_server;
          location = /alive { access_log off; return 204; }
          location / { return 404 "no component has this host name\n"; }
        }
      {%- for route in routes %}
        {%- if route.targets.size > 0 %}
        upstream {{ route.host }} {
          {%- for target in route.targets %}
          server {{ target.address }}:{{ target.port }}; # {{ target.instance }}
          {%- endfor %}
        }
        {%- endif %}
        server {
          listen {{ instance.bind }}:{{ instance.ports.http }};
          server_name {{ route.host }};
          location / { {% if route.targets.size > 0 %}proxy_pass http://{{ route.host }};{% else %}return 503 "no instance is healthy\n";{% endif %} }
        }
      {%- endfor %}
      }
traffic: access.json   # 'pryvd traffic' reads this access log
ports: { http: { node: 8080, public: true } }
checks:
  - http: /alive
home: anywhere
exclusive: false   # stateless, so it needs no lease
resources: { memory: 32MiB }
priority: 90
