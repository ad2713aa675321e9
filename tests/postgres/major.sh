#!/usr/bin/env bash
# major.sh OPTION... STEP...: runs steps of run.py with PostgreSQL 15, 17 and 18. Requires root and micromamba.
set -euo pipefail

programs=()
for major in 15 17 18; do
  # The images have the programs at the same path, where their user must reach them.
  folder=/var/tmp/pryvd-postgres-$major
  (flock 9 && { [ -x "$folder/bin/postgres" ] || micromamba create -q -y -p "$folder" -c conda-forge "postgresql=$major"; }) 9>"$folder.lock"
  programs+=(--programs "$folder/bin")
done
exec "$(dirname "$0")/run.py" "${programs[@]}" "$@"
