#!/bin/sh
name=dns_txt.${2%.}
case $1 in
  present) pryvd var set --string "$name=$(pryvd var get "$name" 2>/dev/null; echo "$3")" ;;
  cleanup) pryvd var delete "$name" || true ;;
esac
