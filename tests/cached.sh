#!/usr/bin/env bash
# cached.sh LINK KEY COMMAND...: makes LINK point to a folder that COMMAND has filled. The word {} in COMMAND stands for that folder.
# The command runs only if the cache has no folder for KEY, which must contain everything that the result depends on.
# All checkouts share the cache, which is in TEST_CACHE. Folders that were not used for 30 days are deleted.
set -euo pipefail
link=$1 key=$2
shift 2
# Tests run the cached programs as other users, who cannot read root's home.
if [ "$(id -u)" = 0 ]; then caches=/var/cache; else caches=${XDG_CACHE_HOME:-$HOME/.cache}; fi
cache=$(realpath -m "${TEST_CACHE:-$caches/pryvd-tests}")
entry=$cache/$(basename "$link")-$(sha256sum <<<"$(uname -m) $key" | cut -c1-16)
mkdir -p "$cache" "$(dirname "$link")"

exec 9>"$entry.lock"
flock 9
if [ ! -e "$entry.used" ] || [ ! -d "$entry" ]; then
  rm -rf --one-file-system "$entry.used" "$entry"
  # A compiler server outlives the command, and must not inherit the lock.
  "${@/#'{}'/$entry}" 9>&-
fi
touch "$entry.used"
if [ "$(readlink "$link")" != "$entry" ]; then
  rm -rf --one-file-system "$link"
  ln -s "$entry" "$link"
fi

find "$cache" -maxdepth 1 -name '*-????????????????.used' -mtime +30 | while read -r marker; do
  rm -rf --one-file-system "$marker" "${marker%.used}" "${marker%.used}.lock"
done
