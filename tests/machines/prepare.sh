#!/bin/bash
# prepare.sh FOLDER NAME...: links what booted machines need from the cache into FOLDER, and builds what the cache lacks.
#   tree, bookworm, trixie, sid   a minimal Debian; 'tree' is the host's release
#   bare                          a rented machine; SUITE chooses its release, and ENGINE=docker installs docker
#   networked, kernel             the machines of networked.sh and kernel.sh
#   proxy                         sid with nginx and lego
#   images, apps                  the images of the shop, and those of Gitea and WordPress
#   released                      the previous release
set -euo pipefail
out=$(realpath -m "$1")
shift
mkdir -p "$out"
cd "$(dirname "$0")"
previous=0.10

# derive NAME BASE SCRIPT [ARGUMENT]: a tree that the script makes from another tree. The path of BASE contains its key.
derive() {
  local base
  prepare "$2"
  base=$(realpath "$out/$2")
  ../cached.sh "$out/$1" "$base $(cat "$3")" bash "$3" "$base" {} "${@:4}"
}

prepare() {
  case $1 in
    tree) ../cached.sh "$out/tree" "$(cat machine.sh /etc/os-release)" bash machine.sh tree {} ;;
    bookworm | trixie) ../cached.sh "$out/$1" "$(cat machine.sh)" bash machine.sh tree {} "$1" ;;
    sid) ../cached.sh "$out/sid" "$(date +%G-%V) $(cat machine.sh)" bash machine.sh tree {} sid ;;
    bare) derive "bare${SUITE:+-$SUITE}${ENGINE:+-$ENGINE}" "${SUITE:-tree}" bare.sh "${ENGINE:-}" ;;
    networked) derive networked tree networked.sh ;;
    kernel) derive kernel trixie kernel.sh ;;
    proxy) derive proxy sid proxy.sh ;;
    images)
      # These images are made from the host's programs.
      programs=$(cksum /usr/bin/{python3,redis-server} /usr/lib/postgresql/*/bin/postgres)
      ../cached.sh "$out/images" "$programs $(cat story/images.sh ../postgres/{image,docker-entrypoint}.sh)" bash story/images.sh {}
      ;;
    apps) ../cached.sh "$out/apps" "$(cat apps/images.sh /etc/os-release)" bash apps/images.sh {} ;;
    released)
      ../releases.sh out/releases $previous
      rm -rf "$out/released"
      ln -s "$(realpath ../../out/releases/$previous)" "$out/released"
      ;;
    *) echo "prepare.sh does not know '$1'. Its first lines list the names." >&2; exit 2 ;;
  esac
}

for name in "$@"; do prepare "$name"; done
