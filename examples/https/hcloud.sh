#!/bin/sh
# Assigns a floating address of Hetzner Cloud to the preferred machine. The servers must be named like the nodes, and each must
# have the address configured on its interface. hcloud finds a floating address by its name or id, and not by the address itself.
#   hcloud.sh TOKEN_FILE NAME_OR_ID '${preferred_node}'
set -eu
HCLOUD_TOKEN=$(cat "$1") exec hcloud floating-ip assign "$2" "$3"
