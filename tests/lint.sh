#!/usr/bin/env bash
# Checks the shell, Python and JavaScript files. Those in lint-exempt.txt predate these checks.
set -euo pipefail
cd "$(dirname "$0")/.."

# check PATTERN PACKAGE COMMAND...: runs the command on the files that match the pattern.
check() {
  local pattern=$1 package=$2
  shift 2
  command -v "$1" >/dev/null || { echo "$1 is missing: 'apt-get install $package'" >&2; exit 1; }
  git ls-files -z -- "$pattern" | { grep -zvxFf tests/lint-exempt.txt || [ $? = 1 ]; } | xargs -0 --no-run-if-empty "$@"
}

check '*.sh' shellcheck shellcheck
cat src/pryvd/Core/Model/Postgres/replica/*.bash | shellcheck -
check '*.py' pyflakes3 pyflakes3
check '*.js' npm npx --yes eslint@8.57.1 --no-eslintrc --config tests/eslint.json
