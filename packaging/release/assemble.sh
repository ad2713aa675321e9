#!/usr/bin/env bash
# assemble.sh BUILD FOLDER: creates FOLDER, which is named after the version, with the packages, the clients and their signed
# checksums. BUILD has the output of make in one folder per runtime.
set -euo pipefail
shopt -s nullglob
build=$(realpath "$1") folder=$(realpath -m "$2")
root=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022
cd "$work"

# A client carries all packages, so it can install any server. Its rpms stay unsigned, because a new server lacks the key.
mkdir -p files pryvd/packages
install -m 644 "$build"/*/*.{deb,rpm} pryvd/packages
install -m 644 "$root/LICENSE" "$root/CHANGELOG.md" "$root/packaging/deb/copyright" pryvd
while read -r file; do install -D -m 644 "$root/examples/$file" "pryvd/examples/$file"; done <"$root/packaging/examples.txt"
for program in "$build"/*/publish/pryvd{,.exe}; do
  archive=files/pryvd-$(basename "$folder")-$(basename "${program%/publish/*}")
  install -m 755 "$program" pryvd
  find pryvd -exec touch -d "@$("$root/packaging/version.sh" epoch)" {} +
  case $program in
    *.exe) zip -qrX -n .deb:.rpm "$archive.zip" pryvd ;;
    *) tar --sort=name --owner=0 --group=0 --numeric-owner -czf "$archive.tar.gz" pryvd ;;
  esac
  rm "pryvd/$(basename "$program")"
done

cd files
cp ../pryvd/packages/* .
for package in *.rpm; do
  rpmsign --addsign --define "__gpg $(command -v gpg)" --define "_gpg_name $RELEASE_KEY" "$package" >/dev/null
done
sha256sum pryvd* >SHA256SUMS
gpg --local-user "$RELEASE_KEY" --armor --detach-sign SHA256SUMS

mkdir -p "$(dirname "$folder")"
mv -T "$work/files" "$folder"
