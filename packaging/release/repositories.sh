#!/usr/bin/env bash
# repositories.sh SITE: writes the signed apt and dnf indexes of all releases in SITE, and the files with which users add them.
set -euo pipefail
shopt -s nullglob
"$(dirname "$0")/verify.sh" "$1"
url=${RELEASE_URL%/}
site=$(realpath "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022

sign() { gpg --local-user "$RELEASE_KEY" --digest-algo SHA512 --armor "$@"; }

# Both indexers search recursively, so they get a tree with only the packages that were verified.
for package in "$site"/*/*.{deb,rpm}; do
  install -D -p -m 644 "$package" "$work/${package#"$site"/}"
done
cd "$work"
versions=(*)

for arch in amd64 arm64; do
  index=dists/stable/main/binary-$arch
  mkdir -p $index
  for version in "${versions[@]}"; do apt-ftparchive --arch $arch packages "$version"; done >$index/Packages
done
fields=(Origin=pryvd Label=pryvd Suite=stable Codename=stable Components=main "Architectures=amd64 arm64")
apt-ftparchive "${fields[@]/#/--option=APT::FTPArchive::Release::}" release dists/stable >Release
sign --clearsign --output dists/stable/InRelease Release

createrepo_c --quiet --no-database .
sign --detach-sign repodata/repomd.xml

gpg --armor --export-options export-minimal --export "$RELEASE_KEY" >pryvd.asc
cat >pryvd.sources <<END
Types: deb
URIs: $url
Suites: stable
Components: main
Architectures: amd64 arm64
Signed-By:
$(sed 's/^$/./; s/^/ /' pryvd.asc)
END
cat >pryvd.repo <<END
[pryvd]
name=pryvd
baseurl=$url
gpgcheck=1
repo_gpgcheck=1
gpgkey=$url/pryvd.asc
END

rm -rf "$site/dists" "$site/repodata"
mv dists repodata pryvd.{asc,sources,repo} "$site"
