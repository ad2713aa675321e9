# shellcheck shell=sh
if command -v "$1" >/dev/null; then exit 0; fi
if command -v apt-get >/dev/null; then
  apt-get update -q || true
  DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o DPkg::Lock::Timeout=600 --no-install-recommends ca-certificates "$1"
elif command -v dnf >/dev/null; then dnf install -y "/usr/bin/$1"
else zypper --non-interactive install "$1"
fi
