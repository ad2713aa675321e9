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
  - path: dns-provider # lego's name for the provider that sets the records of DNS challenges
    template: '{% if var contains "https.dns_provider" %}{{ var.https.dns_provider }}{% endif %}'
  - path: dns-env      # its settings, as NAME=VALUE lines
    template: '{% if var contains "https.dns_env" %}{{ var.https.dns_env }}{% endif %}'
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
    text: { file: certificates.sh }
  - path: install.sh   # installs a program if it is missing
    text: { file: install.sh }
  # order.sh http|dns NAME... prints the new certificate with its key, and writes lego's log to standard error. The first argument
  # is the challenge for the names other than wildcards.
  - path: order.sh
    text: { file: order.sh }
  - path: dns.sh       # lego calls this with 'present' or 'cleanup', a record name and a TXT value
    mode: 0700
    text: { file: dns.sh }
ports: { challenge: auto }
