#!/usr/bin/env bash
# Upgrades from this machine's PostgreSQL to version 17 in each way that the manual describes. Requires root and micromamba.
set -euo pipefail
cd "$(dirname "$0")/../.."

# pg_upgrade runs as another user, who may not be allowed into this folder.
new=${POSTGRES_17:-/var/tmp/pryvd-postgres-17}
[ -d "$new" ] || micromamba create -q -y -p "$new" -c conda-forge postgresql=17
programs=(--programs "$(pg_config --bindir)" --programs "$new/bin")
tests/postgres/run.py "${programs[@]}" --nodes 1 create_plain upgrade_files
tests/postgres/run.py "${programs[@]}" --nodes 1 create_plain add_archive upgrade_files
tests/postgres/run.py "${programs[@]}" create upgrade
