#!/usr/bin/env bash
# Runs the tests with real daemons, except those of 'make test'. Called by run.sh, which exports 'run', $results and
# $configuration.
# The daemons use fixed addresses and spend much time waiting. If root can create network namespaces, two groups of tests therefore
# run in parallel (or TEST_JOBS groups), each in its own namespace. They use the published program, which starts faster. The package
# and machine tests then run too. TEST_SECONDS limits the total duration of the groups; schedule.py describes which are selected.
# TEST_MACHINES selects classes of machines/test_machines.py.
set -uo pipefail
failed=0
if [ "${PRYVD_REQUIRE_ALL:-}" != 1 ] || [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null || ! unshare --net true; then
  run EndToEnd EndToEnd "FullyQualifiedName!~EndToEnd.StoryTests"
  exit
fi

sh tests/machines/install.sh
machines=$PWD/out/machines
bash tests/machines/story/prepare.sh "$machines" & prepared=$!
make --no-print-directory packages || failed=1
story=e2e-story
wait $prepared
case $? in
  # The upgrade tests use the build of the previous release that the story needs anyway.
  0) install -D "$machines/released/publish/pryvd" out/releases/0.5/pryvd ;;
  2) echo "The story is skipped."; story= ;;
  *) failed=1 ;;
esac
export PRYVD_PROGRAM=$machines/new/publish/pryvd

groups=$(python3 tests/schedule.py "tests/EndToEnd/bin/$configuration/net10.0/EndToEnd.dll" ${TEST_SECONDS:+"$TEST_SECONDS"}) || exit 1

# The long upgrade tests need all earlier releases, and the short one only the previous release.
release=0.5
if grep -qF '.UpgradeTests-Long ' <<<"$groups"; then release=; fi
tests/releases.sh out/releases $release
case $? in
  0) ;;
  2) echo "The upgrade tests are skipped."; groups=$(grep -vE '^Upgrade |UpgradeTests-Long ' <<<"$groups") ;;
  *) failed=1 ;;
esac

if grep -qE '(Https|BehindTheDoor)Tests-Long ' <<<"$groups"; then sh tests/install-https.sh || failed=1; fi

# Write the packages and machine trees to disk now. Otherwise the first snapshots and log flushes of the tests would wait for them.
sync

echo "Tests with real daemons: $(cut -d' ' -f1 <<<"$groups" | xargs)"
run_isolated() {
  unshare --net bash -c 'ip link set lo up; run_exactly EndToEnd "$1" "$2"' - "$1" "$2"
}
export -f run_isolated
run_groups() {
  xargs --no-run-if-empty -P "$1" -L 1 bash -c 'run_isolated "$@"' -
}
sed '/ alone$/d' <<<"$groups" | run_groups "${TEST_JOBS:-2}" || failed=1
sed '/ alone$/!d' <<<"$groups" | run_groups 1 || failed=1
make --no-print-directory -k packages-test e2e-machines MADE=1 ONLY="${TEST_MACHINES:-}" NUMBERS="$results" || failed=1
[ -z "$story" ] || make --no-print-directory "$story" MADE=1 NUMBERS="$results" || failed=1
exit $failed
