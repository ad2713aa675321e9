#!/bin/sh
# build.sh BINARY OUT: builds OUT/pryvd_VERSION-1_ARCH.deb. The build is reproducible.
set -eu
binary=$1 out=$2
here=$(cd "$(dirname "$0")" && pwd)
common=$here/../common
version=$("$here/../version.sh" deb)-1
SOURCE_DATE_EPOCH=$("$here/../version.sh" epoch)
export SOURCE_DATE_EPOCH
arch=$("$here/../requires.sh" "$binary" deb-arch)
glibc=$("$here/../requires.sh" "$binary" glibc)
maintainer=$(printf %s "${PRYVD_MAINTAINER:-The pryvd authors <maintainers@pryvd.invalid>}" | sed 's|[\\/&]|\\&|g')
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
umask 022

"$here/../stage.sh" "$binary" "$root"
doc=$root/usr/share/doc/pryvd
mkdir -p "$root/DEBIAN" "$doc" "$root/usr/share/lintian/overrides"
install -m 644 "$here/copyright" "$doc/copyright"
install -m 644 "$here/lintian-overrides" "$root/usr/share/lintian/overrides/pryvd"
sed -e "s/@VERSION@/$version/" -e "s/@MAINTAINER@/$maintainer/" \
  -e "s/@DATE@/$(LC_ALL=C date -u -R -d "@$SOURCE_DATE_EPOCH")/" "$common/changelog" >"$doc/changelog.Debian"
gzip -9n "$doc/changelog.Debian"
# The package contains no runtime directories: postinst creates them, and packages must not ship files in /run.
install -m 755 "$here/postinst" "$here/prerm" "$here/postrm" "$root/DEBIAN/"
printf '%s\n' /etc/needrestart/conf.d/pryvd.conf /etc/pryvd/pryvd.yaml >"$root/DEBIAN/conffiles"
size=$(du -sk --apparent-size --exclude=DEBIAN "$root" | cut -f1)
sed -e "s/@VERSION@/$version/" -e "s/@MAINTAINER@/$maintainer/" \
  -e "s/@ARCH@/$arch/" -e "s/@GLIBC@/$glibc/" -e "s/@SIZE@/$size/" "$here/control" >"$root/DEBIAN/control"
(cd "$root" && find usr -type f -print0 | LC_ALL=C sort -z | xargs -0 md5sum) >"$root/DEBIAN/md5sums"
chmod 644 "$root/DEBIAN/control" "$root/DEBIAN/conffiles" "$root/DEBIAN/md5sums"
find "$root" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +

mkdir -p "$out"
# Unpacking dominates the upgrade time, and zstd unpacks ten times as fast as xz. Debian's dpkg supports zstd since 1.21.18
# (Debian 12), and Ubuntu's for longer.
dpkg-deb --root-owner-group -Zzstd -z9 --threads-max=1 --build "$root" "$out/pryvd_${version}_$arch.deb"
