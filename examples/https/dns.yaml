# gdnsd answers for a delegated name with the addresses of the proxies that work. It needs neither a leader nor a running daemon.
# This file is built into pryvd, and docs/reference/https.md describes it:
#   pryvd dns enable prod.example.com
component: public-dns
count: each_node
prepare:
  - timeout: 15m
    command:
      - sh
      - -euc
      - |
        if command -v gdnsd && command -v curl && command -v ip; then exit 0; fi
        if command -v apt-get; then
          # Debian starts its own gdnsd during the installation.
          systemctl mask gdnsd.service
          apt-get update -q || true
          DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o DPkg::Lock::Timeout=600 --no-install-recommends gdnsd curl iproute2
        elif command -v dnf; then dnf install -y gdnsd /usr/bin/curl iproute
        else zypper --non-interactive install gdnsd curl iproute2
        fi
command: [sh, -eu, "${PRYVD_FILES}/start.sh"]
user: root                                            # for the installation; gdnsd runs as nobody
files:
  - path: start.sh
    on_change: restart
    template: |
      # Listening on all addresses would collide with systemd-resolved. Behind NAT, queries arrive at the address of the default route.
      listen=
      for public in {{ public_dns.listen }}; do
        route=$(ip -o route get "$public" || true)
        case $route in
          local*) listen="$listen \"[$public]:53\"" ;;
          *" src "*) route=${route#* src } listen="$listen \"[${route%% *}]:53\"" ;;
          *) case $public in *:*) ;; *) listen="$listen \"[{{ instance.address }}]:53\"" ;; esac ;;
        esac
      done
      # A node that is not one of the name servers checks nothing, and is not reachable.
      checks=alive
      if [ -z "$listen" ]; then checks=up listen="127.0.0.1:$PRYVD_PORT_IDLE"; fi
      chmod o+x "$PRYVD_DATA"
      cd "$PRYVD_DATA"
      umask 022
      rm -rf etc run
      mkdir -p etc/zones run
      chown nobody run
      cat >etc/config <<END
      options => { listen => [ $listen ], run_dir => "$PWD/run", state_dir => "$PWD/run", udp_threads => 1, tcp_threads => 1, max_ncache_ttl => 10 }
      service_types => {
        alive => { plugin => extmon, cmd => [ /bin/sh, "$PWD/etc/probe.sh", "$PWD/etc/probes", "%%ITEM%%" ], interval => 3, timeout => 2, down_thresh => 2, up_thresh => 2, ok_thresh => 2 }
      }
      {%- if public_dns.ipv4 != "" or public_dns.ipv6 != "" %}
      plugins => { multifo => { service_types => $checks, up_thresh => 0.01, proxies => {
        {% if public_dns.ipv4 != "" %}addrs_v4 => [ {{ public_dns.ipv4 }} ]{% endif %}
        {% if public_dns.ipv6 != "" %}addrs_v6 => [ {{ public_dns.ipv6 }} ]{% endif %}
      } } }
      {%- endif %}
      END
      sh -eu "$PRYVD_FILES/install.sh"
      exec setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups --inh-caps +net_bind_service --ambient-caps +net_bind_service \
        gdnsd -c "$PWD/etc" start
  - path: install.sh   # copies the current files to where gdnsd can read them
    on_change: restart
    template: |
      cd "$PRYVD_DATA/etc"
      for file in probe.sh:probe.sh probes:probes "zone:zones/{{ public_dns.name }}"; do
        install -m 644 "$PRYVD_FILES/${file%:*}" "new.$$"
        mv "new.$$" "${file#*:}"
      done
      if [ "${1:-}" = reload ]; then gdnsdctl -c "$PWD" reload-zones; fi
  - path: probe.sh     # checks a public address over the private network; an address that is being withdrawn is not listed
    text: |
      while read -r address url; do
        if [ "$address" = "$2" ] && curl -gfso /dev/null --noproxy '*' -m 1.5 "$url"; then exit 0; fi
      done <"$1"
      exit 1
  - path: probes
    template: "{{ public_dns.probes }}"
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/install.sh"] }
  - path: zone
    template: "{{ public_dns.zone }}"
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/install.sh", reload] }
backup: false
ports: { dns: { node: 53, public: true }, idle: auto }
checks:
  - command: [gdnsdctl, -c, "${PRYVD_DATA}/etc", status]
resources: { memory: 32MiB }
priority: 90
