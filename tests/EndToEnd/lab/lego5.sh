#!/bin/sh
# Emulates lego 5: accepts only its command-line syntax and translates it for lego 4.
set -eu
if [ "$1" != run ]; then echo "lego 5 has its options after the command" >&2; exit 1; fi
shift
case " $* " in *" --help "*) echo "   --http.address value"; exit 0 ;; esac
skip=
for word; do
  shift
  if [ -n "$skip" ]; then skip=; continue; fi
  case $word in
    --http.port | --dns.disable-cp | run) echo "flag provided but not defined: $word" >&2; exit 1 ;;
    --http.address) set -- "$@" --http.port ;;
    --dns.propagation.wait) set -- "$@" --dns.disable-cp; skip=1 ;;
    *) set -- "$@" "$word" ;;
  esac
done
exec /usr/bin/lego "$@" run
