#!/usr/bin/env python3
"""Plants one bug at a time in a copy of the mirror, and fails unless a test finds it. Needs a managed build of pryvd.

Usage: planted.py [PART OF A TEST'S NAME...]
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from pair import HERE, PRYVD, run

ROOT, PROJECT = HERE.parents[1], "src/pryvd/Mirror"
# The file, its text, the replacement, and the test.
BUGS = [
    ("Receiver/Journal.cs", "_file!.FlushData();", "", "each_kind_of_flush"),
    ("Fuse/RequestHandler.cs", "WaitFor.Receipt, Node.ChangedAt", "WaitFor.Space, Node.ChangedAt", "flushes_wait"),
    ("Sender/NodeTable.cs", "!_hasForgottenChange &&", "(_hasForgottenChange || true) &&", "any_changed_file"),
    ("Gate/PacketQueue.cs", "_outbox.Hold(() => TryRelease(packet))", "TryRelease(packet)", "packets_wait_in_their_place"),
    ("Gate/PacketQueue.cs", " && _outbox.TryPass()", "", "packets_wait_in_their_place"),
    ("Gate/PacketQueue.cs", "waiting < MaxDetachedPackets", "waiting < uint.MaxValue", "beyond_the_bound"),
    ("Sender/FlowControl.cs", "= new(0, 0);", "= new(0, -1);", "a_new_one_starts_closed"),
    ("Gate/ProjectGate.cs", "outbox.Hold(() => passed.Release());", "passed.Release();", "the_daemon_passes_the_gate"),
    ("Sender/ContentOperations.cs", "isDirect ? offset + data.Length :", "isDirect ? offset :", "direct_writes"),
    ("Fuse/RequestHandler.cs", "case Opcode.OpenDir:", "case (Opcode)0:", "random_operations"),
    ("Receiver/StandbyStore.cs", "History.UnlinkLiveFiles();", "", "random_operations"),
    ("Receiver/BatchApplier.cs", "space?.ApplyAfterWrites(file);", "", "random_operations"),
    ("Receiver/Batch.cs", "file.Extents.Put(new Extent(change.Offset, file.Size));", "", "random_operations"),
    ("Receiver/BatchPreparer.cs", "undo?.SaveFolder(file);", "", "random_operations"),
    ("Views/PointReader.cs", "_records.Refresh();\n        return", "return", "a_view_stays"),
    ("Sender/NodeTable.cs", "Undo?.BeforeChange(node, folder, name);", "", "survives_failovers"),
    ("Sender/FolderComparison.cs", "isReplaced || found!.IsReplaced", "found!.IsReplaced", "only_the_home_has"),
    ("Sender/NodeTable.cs", "folders.Add(folder);", "folders.AddRange(folder == first ? [folder] : []);", "between_folders"),
    ("Sender/NodeTable.cs", "Links > node.Names.Count", "Links > int.MaxValue", "unknown_name"),
    ("Sender/ContentFilter.cs", "RequireAllFolders(HasSkipped,", "RequireAllFolders(false,", "unknown_name"),
    ("Sender/NameStream.cs", "Discard(previous, path);", "outbox.Append(new Change(ChangeKind.Remove, path));", "has_reached_them"),
    ("Receiver/Journal.cs", "(timeMs & 1) == 1", "timeMs == long.MaxValue", "flipped_bit"),
    ("Sender/FlowControl.cs", "_safe = (0, -1)", "_safe = (0, 0)", "predecessors_record"),
    ("Sender/ContentOperations.cs", "buffered, offset, offset + data.Length);", "buffered, 0, 0);", "random_changes_and_returns"),
    ("Sender/ChangeLog.cs", "_file?.Append(records);", "", "only_the_home_has"),
    ("Sender/NameOperations.cs", "AnnounceName(intent, node, newParent, newName);", "", "only_a_former_home_has"),
    ("Sender/ChangeLog.cs", "_root.FlushDisk();", "", "a_reboot_of_either_side"),
    ("Changes/ChangeHistory.cs", "place.Intents <= last.Intents", "place.Intents >= 0", "may_be_incomplete"),
    ("Changes/ChangeSet.cs", "status.BornNs >= BornFrom ||", "", "the_home_has_lost"),
    ("Sender/ChangeLog.cs", "!isRoot && log.CheckForGap(", "start < 0 && log.CheckForGap(", "behind_the_mount_are_found"),
    ("Receiver/BatchApplier.cs", "work.FlushDisk();", "", "survive_a_cut"),
    ("Receiver/StandbyStore.cs", "Applied = applied, IsCatchingUp = true", "Applied = start", "cut_during_a_catch_up"),
]


def run_test(copy: Path, test: str) -> subprocess.CompletedProcess[str]:
    environment = os.environ | {"PRYVD": str(copy / "program/pryvd"), "CUTS": "60"}
    return subprocess.run([HERE / "run.py", test], env=environment, capture_output=True, errors="replace", check=False)


def main(copy: Path) -> None:
    for project in (PROJECT, "src/pryvd/Net"):
        shutil.copytree(ROOT / project, copy / project, ignore=shutil.ignore_patterns("bin", "obj"))
    shutil.copytree(Path(PRYVD).parent, copy / "program")
    for name in ("Directory.Build.props", "Directory.Packages.props", "src/pryvd/Directory.Build.props"):
        shutil.copy(ROOT / name, copy / name)
    bugs = [bug for bug in BUGS if any(part in bug[3] for part in sys.argv[1:] or [""])]
    # A test that fails without a bug would seem to find every one.
    for test in sorted({test for *_, test in bugs}):
        assert (unchanged := run_test(copy, test)).returncode == 0, f"{test} fails without a planted bug:\n{unchanged.stdout[-2000:]}"
    missed = 0
    for name, text, replacement, test in bugs:
        file = copy / PROJECT / name
        original = file.read_text()
        assert text in original, f"{name} no longer contains '{text}'"
        file.write_text(original.replace(text, replacement))
        run("dotnet", "build", copy / PROJECT, "-c", "Release", "-p:RunAnalyzers=false", "-o", copy / "built")
        file.write_text(original)
        shutil.copy(copy / "built/Pryvd.Mirror.dll", copy / "program")
        errors = [line for line in run_test(copy, test).stdout.splitlines() if line.startswith("AssertionError")]
        print(f"{name}: {errors[0][:100] if errors else 'MISSED'}", flush=True)
        missed += not errors
    print(f"{len(bugs) - missed} passed, {missed} failed, 0 skipped")
    sys.exit(missed > 0)


with tempfile.TemporaryDirectory() as folder:
    main(Path(folder))
