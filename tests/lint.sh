#!/usr/bin/env bash
# Checks the shell, Python and JavaScript files that were added after release 0.5. Older files predate these checks.
set -euo pipefail
cd "$(dirname "$0")/.."
since=5b14760d

if ! git cat-file -e "$since^{commit}" 2>/dev/null; then
  echo "The scripts are not checked, because this clone lacks commit $since. Run 'git fetch --unshallow'." >&2
  exit
fi

# check PATTERN PACKAGE COMMAND...: runs the command on the new files that match the pattern.
check() {
  local pattern=$1 package=$2
  shift 2
  command -v "$1" >/dev/null || { echo "$1 is missing: 'apt-get install $package'" >&2; exit 1; }
  git diff -z --name-only --find-renames --diff-filter=A "$since" -- "$pattern" | xargs -0 --no-run-if-empty "$@"
}

check '*.sh' shellcheck shellcheck
cat src/pryvd/Core/Model/Postgres/replica/*.bash | shellcheck -
check '*.py' pyflakes3 pyflakes3
check '*.js' npm npx --yes eslint@8.57.1 --no-eslintrc --config tests/eslint.json
