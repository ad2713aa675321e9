# Ten kinds of application, each with the proxy requirements from its manual. clients.sh tests them.
# Static files: range requests, and a redirect that contains the server's own port.
component: files
command: [sh, -c, 'cd "$PRYVD_DATA" && mkdir -p body site/sub && head -c 30000000 /dev/urandom >site/large && sha256sum <site/large >site/large.sum && echo below >site/sub/index.html && exec nginx -p "$PRYVD_DATA" -e stderr -c "$PRYVD_FILES/nginx.conf"']
files:
  - path: nginx.conf
    template: |
      daemon off; master_process off; pid nginx.pid; error_log stderr;
      events {}
      http {
        access_log off;
        client_body_temp_path body; proxy_temp_path body; fastcgi_temp_path body; uwsgi_temp_path body; scgi_temp_path body;
        server { listen {{ instance.ports.http }}; root site; }
      }
ports: { http: auto }
checks: [{ http: /large.sum }]
routes: { files.example.com: http }
---
# gRPC, with streams that are idle for a long time.
component: keys
command: [etcd, --data-dir, "${PRYVD_DATA}/etcd", --listen-client-urls, "http://0.0.0.0:${PRYVD_PORT_HTTP}", --advertise-client-urls, "http://127.0.0.1:${PRYVD_PORT_HTTP}", --listen-peer-urls, "http://127.0.0.1:${PRYVD_PORT_PEER}"]
ports: { http: auto, peer: auto }
checks: [{ http: /health, port: http, every: 500ms }]
routes: { keys.example.com: http }
---
# Uploads of any size, to URLs that the application builds from the proxy's forwarding headers.
component: images
command: [docker-registry, serve, "${PRYVD_FILES}/config.yml"]
environment: { REGISTRY_HTTP_ADDR: "0.0.0.0:${PRYVD_PORT_HTTP}", REGISTRY_STORAGE_FILESYSTEM_ROOTDIRECTORY: "${PRYVD_DATA}" }
files:
  - path: config.yml
    text: |
      version: 0.1
      storage: { filesystem: { rootdirectory: /nowhere } }
ports: { http: auto }
checks: [{ http: / }]
routes: { images.example.com: http }
---
# WebDAV methods, and authentication by the application.
component: calendar
command: [/usr/bin/python3, -m, radicale, --server-hosts, "0.0.0.0:${PRYVD_PORT_HTTP}", --storage-filesystem-folder, "${PRYVD_DATA}", --auth-type, htpasswd, --auth-htpasswd-encryption, plain, --auth-htpasswd-filename, "${PRYVD_FILES}/people"]
files: [{ path: people, text: "ana:secret\n" }]
ports: { http: auto }
checks: [{ http: /.web/ }]
routes: { calendar.example.com: http }
---
# WebSockets that are idle for a long time.
component: chat
artifact: applications.py
command: [/usr/bin/python3, ./applications.py, chat]
ports: { http: auto }
checks: [{ tcp: http }]
routes: { chat.example.com: http }
---
# Server-sent events, long polls, and responses that start before the request is complete.
component: events
artifact: applications.py
command: [/usr/bin/python3, ./applications.py, events]
ports: { http: auto }
checks: [{ http: / }]
routes: { events.example.com: http, "{user}.example.com": http }
---
# Git pushes of unknown length, and chunked responses.
component: git
artifact: applications.py
command: [/usr/bin/python3, ./applications.py, git]
ports: { http: auto }
checks: [{ http: / }]
routes: { git.example.com: http }
---
# Redirects, secure cookies, and the client's address.
component: shop
artifact: applications.py
command: [/usr/bin/python3, ./applications.py, shop]
ports: { http: auto }
checks: [{ http: / }]
routes: { shop.example.com: http }
---
# An application without authentication. The proxy requires a login for it.
component: notes
command: [/usr/bin/python3, -m, http.server, "${PRYVD_PORT_HTTP}", --directory, "${PRYVD_DATA}"]
ports: { http: auto }
checks: [{ http: / }]
routes: { notes.example.com: http }
---
# An HTTPS-only backend with an untrusted certificate.
component: secure
command: [openssl, s_server, -quiet, -www, -accept, "${PRYVD_PORT_HTTP}", -cert, "${PRYVD_FILES}/own.pem"]
files: [{ path: own.pem, template: "{{ var.https.pem }}" }]
ports: { http: auto }
checks: [{ https: / }]
routes: { secure.example.com: http }
