#cloud-config
# A machine that joins an existing cluster at its first boot. The image may contain the package, but must not contain
# /var/lib/pryvd.
# Create the token on any node: pryvd token create --ttl 1h
# With --count 50, one token admits 50 machines, such as those of an auto-scaling group.
write_files:
  - path: /etc/pryvd/join-token
    permissions: "0600"
    content: |
      PUT-THE-TOKEN-OF-THIS-MACHINE-HERE
  - path: /etc/pryvd/pryvd.yaml
    content: |
      datacenter: eu1
      peers:
        - n1.example
        - n2.example
        - n3.example
      token_file: /etc/pryvd/join-token

# Installs the programs of the private network, and the package if the image lacks it.
# dpkg keeps the configuration written above.
runcmd:
  - [sh, -c, "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends conntrack iproute2 nftables wireguard-tools"]
  - [sh, -c, "command -v pryvd || { curl -fsSLo /root/pryvd.deb https://packages.example/pryvd.deb && DEBIAN_FRONTEND=noninteractive apt-get install -y -o Dpkg::Options::=--force-confold /root/pryvd.deb; }"]
