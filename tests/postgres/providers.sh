#!/usr/bin/env bash
# Runs the steps of providers.py with this machine's restic and with the newest supported one. Requires root and micromamba.
# Arguments select the steps of a single run.
set -euo pipefail
cd "$(dirname "$0")/../.."

programs=$PWD/out/providers
[ -d "$programs" ] || micromamba create -q -y -p "$programs" -c conda-forge --no-deps restic=0.18.1 seaweedfs=4.18 rclone
export PATH=$PATH:$programs/bin
if [ $# -gt 0 ]; then exec tests/postgres/run.py --nodes 1 "$@"; fi
WRITE_INTERVAL=0.2 tests/postgres/run.py --nodes 1 use_s3 measure_busy_cost merge_index measure_idle_cost stall_uploads
for RESTIC in "" "$programs/bin/restic"; do
  export RESTIC
  tests/postgres/run.py --nodes 1 use_s3 clean_up_under_writes restore_cluster
  tests/postgres/run.py --nodes 1 use_sftp clean_up_under_writes restore_cluster
  tests/postgres/run.py --nodes 1 use_append_only try_to_destroy restore_cluster
done
