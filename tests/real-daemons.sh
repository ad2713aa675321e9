#!/usr/bin/env bash
# Runs the tests with real daemons, except those of 'make test'. Called by run.sh, which exports 'run', $results and
# $configuration.
# The daemons use fixed addresses and spend much time waiting. If root can create network namespaces, two test classes therefore
# run in parallel, each in its own namespace. They use the published program, which starts faster. The package and machine tests
# then run too. TEST_PART=1/2 selects every second class.
set -uo pipefail
failed=0
if [ "${PRYVD_REQUIRE_ALL:-}" != 1 ] || [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null || ! unshare --net true; then
  run EndToEnd EndToEnd "FullyQualifiedName!~StoryTests"
  exit
fi

sh tests/machines/install.sh
bash tests/machines/machine.sh tree "$PWD/out/machines/tree" & tree=$!
make --no-print-directory packages || failed=1
wait $tree || failed=1
export PRYVD_PROGRAM=$PWD/out/machines/new/publish/pryvd

apart() { unshare --net bash -c 'ip link set lo up; run EndToEnd "$1" "FullyQualifiedName~$1."' - "$1"; }
export -f apart
dotnet test --nologo "tests/EndToEnd/bin/$configuration/net10.0/EndToEnd.dll" --list-tests --filter "Category!=Observers30&Category!=Systemd&Length!=Long&FullyQualifiedName!~StoryTests" |
  sed -nE 's/^ +(EndToEnd[A-Za-z.]*)\..*/\1/p' | sort -ru | awk -v part="${TEST_PART:-1/1}" 'split(part, p, "/") && NR % p[2] == p[1] % p[2]' | xargs -P 2 -I{} bash -c 'apart {}' || failed=1
make --no-print-directory -k packages-test e2e-machines MADE=1 NUMBERS="$results" || failed=1
exit $failed
