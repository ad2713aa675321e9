#cloud-config
# The first machine, which creates the cluster. Afterwards, move the recovery key to a safe place:
#   scp ROOT@MACHINE:/var/lib/pryvd/recovery.key . && ssh ROOT@MACHINE rm /var/lib/pryvd/recovery.key
runcmd:
  - [sh, -c, "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends conntrack iproute2 nftables wireguard-tools"]
  - [sh, -c, "command -v pryvd || { curl -fsSLo /root/pryvd.deb https://packages.example/pryvd.deb && DEBIAN_FRONTEND=noninteractive apt-get install -y /root/pryvd.deb; }"]
  # If the machine boots again from the same disk, the node is already in its cluster and init refuses to run.
  - [pryvd, init, --cluster, prod]
