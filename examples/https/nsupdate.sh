#!/bin/sh
# Replaces the A and AAAA records of a name, such as a bare domain, on a name server that accepts dynamic updates.
#   nsupdate.sh SERVER KEY_FILE NAME '${ipv4}' '${ipv6}'
set -eu
{
    echo "server $1"
    echo "update delete $3 A"
    echo "update delete $3 AAAA"
    for address in $4; do echo "update add $3 10 A $address"; done
    for address in $5; do echo "update add $3 10 AAAA $address"; done
    echo send
} | nsupdate -t 10 -k "$2"
