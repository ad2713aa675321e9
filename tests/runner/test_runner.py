"""The runner decides whether CI passes, so it must not lose a failure. Run 'python3 -m unittest runner.test_runner' in tests."""

import contextlib
import io
import os
import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock

from . import jobs, schedule, totals
from .job_runner import Job, JobRunner, Mode, Stage
from .records import Records
from .schedule import ROOT, ROTATING, UPGRADE, Group, select_changed, select_share


class RunnerTests(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def run_jobs(self, *jobs: Job, timeout_seconds: float = 120, next_stage: Stage | None = None) -> tuple[int, str]:
        """Returns the exit code and the last line."""
        self.records = Records(self.folder, "abc")
        with contextlib.redirect_stdout(io.StringIO()) as output:
            JobRunner(self.records, 4, timeout_seconds).run(list(jobs), next_stage)
            code = totals.print_summary(self.folder, self.records.latest)
        return code, output.getvalue().splitlines()[-1]

    def reporting(self, outcome: str, code: int) -> Job:
        return Job("a", f"""echo '[{{"name": "x", "outcome": "{outcome}"}}]' >{self.folder}/a.numbers; exit {code}""")

    def test_a_crash_fails_the_run_and_jobs_that_cannot_run_are_skipped(self) -> None:
        jobs = [Job("c", "true", after=("b",)), Job("b", "true", after=("a",)), Job("d", "true", skip_reason="a tool is missing")]
        self.assertEqual((1, "1 passed, 1 failed, 3 skipped"), self.run_jobs(self.reporting("passed", 1), *jobs))

    def test_a_repeated_job_replaces_its_result_and_counts_as_a_retry(self) -> None:
        self.assertEqual((1, "0 passed, 1 failed, 0 skipped"), self.run_jobs(self.reporting("failed", 1)))
        self.assertEqual((0, "1 passed, 0 failed, 0 skipped"), self.run_jobs(self.reporting("passed", 0)))
        self.assertEqual(1, self.records.all["a"].retries)

    def test_the_totals_of_a_script_count(self) -> None:
        self.assertEqual((0, "2 passed, 0 failed, 1 skipped"), self.run_jobs(Job("a", "echo 2 passed, 0 failed, 1 skipped")))

    def test_a_job_that_hangs_fails(self) -> None:
        self.assertEqual((1, "0 passed, 1 failed, 0 skipped"), self.run_jobs(Job("a", "exec sleep infinity"), timeout_seconds=1))

    def test_an_exclusive_job_waits_for_background_jobs(self) -> None:
        exclusive = Job("a", f"test -e {self.folder}/done", Mode.EXCLUSIVE)
        self.assertEqual(0, self.run_jobs(exclusive, Job("b", f"sleep 2; touch {self.folder}/done", Mode.BACKGROUND))[0])

    def test_the_summary_has_the_output_of_a_job_without_a_report(self) -> None:
        self.run_jobs(Job("a", "echo the cause; false"))
        self.assertEqual(["the cause"], [result.message for result in totals.results_of(self.folder, "a", self.records.all["a"])])

    def test_the_next_stage_waits_only_for_the_jobs_that_it_needs(self) -> None:
        other = Job("other", f"until test -e {self.folder}/done; do sleep 0.1; done", Mode.BACKGROUND)
        stage = Stage(("build",), lambda: [Job("test", f"touch {self.folder}/done")])
        self.assertEqual(1, self.run_jobs(Job("build", "false"), next_stage=stage)[0])
        self.assertNotIn("test", self.records.all)
        self.assertEqual(0, self.run_jobs(Job("build", "true"), other, next_stage=stage)[0])

    def test_each_share_has_the_changed_classes_and_the_seeds_reach_all_others(self) -> None:
        classes = [f"Tests.{letter}Tests" for letter in "ABCDEFGHIJKL"]
        shares = [set(select_share(classes, {"src/K.cs", "tests/BTests.More.cs"}, seed)) for seed in range(30)]
        self.assertEqual({"Tests.BTests", "Tests.KTests"}, set.intersection(*shares))
        self.assertEqual(set(classes), set.union(*shares))

    def test_ci_selects_only_changed_classes_and_not_too_many(self) -> None:
        letters = "ABCDEFGHIJKL"
        classes = [f"Tests.{letter}Tests" for letter in letters]
        self.assertEqual([], select_changed(classes, {"README.md"}, 1))
        self.assertCountEqual(["Tests.BTests", "Tests.KTests"], select_changed(classes, {"src/K.cs", "tests/BTests.More.cs"}, 1))
        self.assertEqual(3, len(select_changed(classes, {f"src/{letter}.cs" for letter in letters}, 1)))

    def test_ci_reaches_each_rotating_group_and_takes_its_time_from_the_others(self) -> None:
        groups = [Group(name, "", 50) for name in ROTATING] + [Group("Changed", "", 50, file="changed.cs")]
        turns = []
        for seed in range(len(ROTATING)):
            with (mock.patch.dict(os.environ, TEST_SEED=str(seed)), mock.patch.object(schedule, "changed_files", lambda: {"changed.cs"}),
                  contextlib.redirect_stderr(io.StringIO())):
                turns += [group.name for group in schedule.select(groups, UPGRADE.cost + 50) if group != UPGRADE]
        self.assertCountEqual(ROTATING, turns)

    def test_a_change_to_any_source_folder_runs_a_test_of_that_folder(self) -> None:
        prefixes = {name.split(".")[-1]: name for name in (*schedule.FIXED, *ROTATING)}
        table = schedule.read_table().items()
        groups = [Group(prefixes.get(name, name), "", seconds, "", *options) for name, (seconds, *options) in table]
        # Each test runs the files that lie directly in these folders.
        shared = {"src", "src/pryvd", "src/pryvd/Core", "src/pryvd/Daemon", "src/pryvd/Platform"}
        folders = {os.path.dirname(file) for file in schedule.git("ls-files", "src").splitlines() if not file.endswith(("proj", ".md"))}
        for folder in sorted(folders - shared):
            file = f"{folder}/changed"
            with (self.subTest(folder), mock.patch.object(schedule, "changed_files", lambda: {file}),
                  mock.patch.object(schedule, "commit_seed", lambda: 1), contextlib.redirect_stderr(io.StringIO())):
                covered = schedule.covering_folder(file, groups)
                self.assertTrue(covered, "name this folder in tests/EndToEnd/schedule.txt")
                self.assertTrue(any(covered in group.folders for group in schedule.select(groups, jobs.CI_DAEMON_SECONDS)))

    def test_each_rotating_group_belongs_to_the_soak(self) -> None:
        for name in ROTATING:
            self.assertTrue((ROOT / schedule.file_of(name.removesuffix("-Long"))).exists(), name)
            self.assertTrue(schedule.read_table()[name.split(".")[-1]][-1], name)

    def test_the_short_forms_upgrade_a_cluster(self) -> None:
        with mock.patch.object(subprocess, "check_output", return_value=f"{jobs.TUTORIAL} timed"):
            self.assertEqual([(jobs.TUTORIAL, "")], [(job.name, job.skip_reason) for job in jobs.machine_jobs(is_soak=False)])
        self.assertIn("manual.UPGRADE", (ROOT / f"tests/machines/{jobs.TUTORIAL.split('.')[0]}.py").read_text())

    def test_the_cache_builds_again_only_for_another_key_or_after_a_failure(self) -> None:
        def build(key: str, content: str, code: int = 0) -> str:
            command = [ROOT / "tests/cached.sh", self.folder / "link", key, "sh", "-ec", f'mkdir "$0"; printf {content} >"$0/file"; exit {code}', "{}"]
            self.assertEqual(code, subprocess.call(command, env={**os.environ, "TEST_CACHE": str(self.folder / "cache")}))
            return (self.folder / "link/file").read_text()

        self.assertEqual("first", build("one", "first"))
        self.assertEqual("first", build("one", "second"))
        self.assertEqual("first", build("two", "broken", code=1))
        self.assertEqual("third", build("two", "third"))
