#!/bin/sh
# stage.sh BINARY DIR: stages the files of both packages in DIR. The binary generates the man pages and completions, so they
# always match --help. All files get the timestamp of the last commit.
set -eu
binary=$1 stage=$2
here=$(cd "$(dirname "$0")" && pwd)
common=$here/common

# A program for another architecture cannot run here, so PRYVD_GENERATOR or a development build stands in for it.
generator=${PRYVD_GENERATOR:-$binary}
if [ -z "${PRYVD_GENERATOR:-}" ] && [ "$("$here/requires.sh" "$binary" rpm-arch)" != "$(uname -m)" ]; then
  dotnet build "$here/../src/pryvd" --nologo -v quiet -c Release -p:RunAnalyzers=false -p:ContinuousIntegrationBuild=true
  generator=$here/../src/pryvd/bin/Release/net10.0/pryvd
fi

rm -rf "$stage"
umask 022
put() { install -D -m "$1" "$2" "$stage$3"; }
print() {
  mkdir -p "$(dirname "$stage$1")"
  target=$stage$1
  shift
  "$generator" "$@" >"$target"
}

put 755 "$binary" /usr/bin/pryvd
# Only a native build has separate programs for the guard and the mirror.
mkdir "$stage/usr/libexec"
for part in guard mirror; do
  if [ -f "$binary-$part" ]; then
    put 755 "$binary-$part" "/usr/libexec/pryvd-$part"
  else
    ln -s ../bin/pryvd "$stage/usr/libexec/pryvd-$part"
  fi
done
put 644 "$common/pryvd.service" /usr/lib/systemd/system/pryvd.service
put 644 "$common/pryvd-guard.service" /usr/lib/systemd/system/pryvd-guard.service
put 644 "$common/container-scope.conf" /usr/lib/systemd/system/libpod-.scope.d/pryvd.conf
put 644 "$common/container-scope.conf" /usr/lib/systemd/system/docker-.scope.d/pryvd.conf
put 644 "$common/system-slice.conf" /usr/lib/systemd/system/system.slice.d/10-pryvd.conf
put 644 "$common/needrestart.conf" /etc/needrestart/conf.d/pryvd.conf
put 644 "$common/pryvd.sysusers" /usr/lib/sysusers.d/pryvd.conf
put 644 "$common/pryvd.tmpfiles" /usr/lib/tmpfiles.d/pryvd.conf
put 644 "$common/pryvd.yaml" /etc/pryvd/pryvd.yaml
for page in $(cd "$here/../docs" && find . -path ./contributing -prune -o -type f \( -name '*.md' -o -name '*.svg' \) -print); do
  put 644 "$here/../docs/$page" "/usr/share/doc/pryvd/$page"
done
# The manual refers to these examples. Only the listed files are copied, which excludes build output and local files.
while read -r file; do put 644 "$here/../examples/$file" "/usr/share/doc/pryvd/examples/$file"; done <"$here/examples.txt"
print /usr/share/bash-completion/completions/pryvd completion bash
print /usr/share/zsh/vendor-completions/_pryvd completion zsh
print /usr/share/fish/vendor_completions.d/pryvd.fish completion fish
print /usr/share/man/man1/pryvd.1 man pryvd
print /usr/share/man/man5/pryvd.yaml.5 man pryvd.yaml
gzip -9n "$stage/usr/share/man/man1/pryvd.1" "$stage/usr/share/man/man5/pryvd.yaml.5"

find "$stage" -exec touch -h -d "@$("$here/version.sh" epoch)" {} +
