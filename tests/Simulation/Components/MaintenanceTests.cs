using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>Maintenance windows on real leader loops and agents.</summary>
[Trait("Length", "Slow")]
public sealed class MaintenanceTests
{
    private const long WindowMs = 2 * 3_600_000;

    private readonly ComponentRun _run = new(seed: 1, nodes: 3, drift: 0.02, isCalm: true) { StepMs = 50, Writes = true };

    public MaintenanceTests()
    {
        _run.RaiseVersion();
        _run.Put(Spec("web") with { Count = 3 });
        _run.Advance(10_000);
        Updates.SetWindow("sun 03:00 2h Europe/Zurich");
    }

    private SimUpdates Updates => _run.Updates;

    private ClusterState State => _run.State.Newest;

    private Job? Roll => State.Jobs.Values.LastOrDefault(job => job.Kind == RollJob.Kind.Name);

    private int Reboots => _run.LogLines.Count(line => line.Contains("begins to reboot", StringComparison.Ordinal));

    [Fact]
    public void A_window_runs_once_and_only_while_it_is_open()
    {
        _run.Advance(5_000);
        Assert.Empty(State.Jobs);

        var job = RunWindow();
        _run.Advance(5_000);

        Assert.Equal((JobState.Done, "The maintenance has finished."), (job.State, job.Message));
        Assert.Equal(job.Id, MaintenanceRuns.Last(State)!.Id);
        Assert.Null(Roll);
        Assert.NotEqual(job.Id, RunWindow().Id);
    }

    [Theory]
    [InlineData("Plain", 0, false)]
    [InlineData("Engine", 0, true)]
    [InlineData("Kernel", 1, true)]
    [InlineData("NeedsReboot", 1, true)]
    public void A_node_is_drained_and_rebooted_only_if_its_updates_need_that(string patch, int reboots, bool isDrained)
    {
        var (node, wasDrained) = (_run.Nodes[1], false);
        Updates.Waiting[node] = Enum.Parse<SimPatch>(patch);
        _run.Committed = () => wasDrained |= State.Nodes.Find(node.Id)!.State == NodeState.Draining;

        var job = RunWindow();

        Assert.Equal((JobState.Done, reboots, isDrained), (job.State, Reboots, wasDrained));
        Assert.Contains($"installed on n2{(reboots > 0 ? ", with a reboot of n2" : "")}.", job.Message, StringComparison.Ordinal);
        Assert.Equal([node], Updates.Installed);
        Assert.Empty(Updates.Waiting);
        RequireAllReady();
    }

    [Fact]
    public void An_engine_update_that_appears_after_the_inspection_waits_for_a_drain()
    {
        var (node, wasDrained) = (_run.Nodes[1], false);
        Updates.Waiting[node] = SimPatch.Plain;
        Updates.SkipToWindow();
        Until(() => Roll is not null);
        Updates.Waiting[node] = SimPatch.Engine;
        _run.Committed = () =>
            wasDrained |= State.Nodes.Find(node.Id)!.State == NodeState.Draining && Updates.Installed.Count == 0;

        Assert.Equal((JobState.Done, true, 1), (Finish().State, wasDrained, Updates.Installed.Count));
    }

    [Fact]
    public void The_first_failure_stops_the_run_and_returns_the_node_to_service()
    {
        SetAll(SimPatch.Fails);

        var job = RunWindow();

        Assert.Equal(JobState.Failed, job.State);
        Assert.Contains("failed: exit code 100", job.Message, StringComparison.Ordinal);
        Assert.Single(_run.LogLines, line => line.Contains("begins to patch", StringComparison.Ordinal));
        Assert.DoesNotContain(State.Jobs.Values, other => other.IsOpen);
        RequireAllReady();
    }

    [Theory]
    [InlineData("Fails")]
    [InlineData("Damaged")]
    public void No_other_node_gets_an_update_until_the_failed_one_is_repaired(string patch)
    {
        var failed = _run.Nodes.Last(node => node != _run.Leader);
        Updates.Waiting[failed] = Enum.Parse<SimPatch>(patch);
        if (Updates.Waiting[failed] == SimPatch.Fails)
        {
            RunWindow();
        }

        _run.Nodes.ToList().ForEach(node => Updates.Waiting.TryAdd(node, SimPatch.Plain));

        Assert.Equal((JobState.Failed, JobState.Failed, 0), (RunWindow().State, RunWindow().State, Updates.Installed.Count));
        Updates.Waiting[failed] = SimPatch.Plain;
        Assert.Equal((JobState.Done, 3, failed), (RunWindow().State, Updates.Installed.Count, Updates.Installed[0]));
        Assert.Empty(MaintenanceRuns.Last(State)!.Get(PatchSteps.Failed));
    }

    [Fact]
    public void Instances_whose_program_was_replaced_restart_in_their_nodes_turn()
    {
        var node = _run.Nodes[1];
        Updates.Waiting[node] = SimPatch.Program;

        var job = RunWindow();

        var restarted = Assert.Single(State.Running.Assignments.All, assignment => assignment.Restart > 0);
        Assert.Equal((JobState.Done, 0, node.Id), (job.State, Reboots, restarted.Node));
        Assert.True(State.Running.IsHealthyAndCurrent(restarted));
        Assert.Contains($"a restart of {restarted.Instance}.", job.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_drain_waits_for_a_scheduled_run_up_to_the_limit_and_reports_it()
    {
        Deploy(Spec("invoices") with { Schedule = new ScheduleSpec("* * * * *", "UTC"), Checks = [RunOnce.Check] });
        Until(() => State.Running.Assignments.ForComponent("invoices").Any(assignment => assignment.Wanted));
        var running = State.Running.Assignments.ForComponent("invoices").Single();
        Updates.Waiting[_run.Nodes.Single(node => node.Id == running.Node)] = SimPatch.Kernel;
        Updates.OpenWindow("2h");
        Until(() => Roll is not null);

        _run.Advance(60_000);
        Assert.Equal("next", Roll!.Step);
        Updates.Skip(RunningWork.MaxWaitMs);

        Assert.Contains("or backup of invoices/0 had not ended", Finish().Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_instance_is_busy_while_it_is_backed_up()
    {
        Deploy(Spec("files") with { Home = HomePolicy.Wait });
        var backup = new JobChange(BackupJob.Create(State, ["files/0"]), []);
        var id = _run.Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(backup) }).Reply.Versions[0];
        IReadOnlyList<string> FindBusy() => RunningWork.Find(new StepInput { State = State }, State.Running.Assignments.All);

        Until(() => State.Jobs[id].Work is not null);
        Assert.Equal(["files/0"], FindBusy());
        Until(() => !State.Jobs[id].IsOpen);
        Assert.Empty(FindBusy());
    }

    [Fact]
    public void No_further_node_starts_after_the_window_has_closed()
    {
        SetAll(SimPatch.Kernel);
        Updates.SkipToWindow();
        Until(() => Roll is { Step: "run" });
        Updates.Skip(WindowMs);

        var job = Finish();

        Assert.Equal((JobState.Done, 1, 2), (job.State, Reboots, Updates.Waiting.Count));
        Assert.StartsWith("The maintenance window closed before the updates of", job.Message, StringComparison.Ordinal);
        RequireAllReady();
    }

    [Fact]
    public void A_window_is_skipped_while_a_node_is_down_and_runs_if_it_returns_in_time()
    {
        SetAll(SimPatch.Plain);
        var down = _run.Nodes.First(node => node != _run.Leader);
        down.CutPower();
        _run.Advance(15_000);
        Updates.SkipToWindow();
        _run.Advance(10_000);
        Updates.Skip(WindowMs);
        var skipped = Finish();
        Assert.Equal(
            (JobState.Failed, true, 0),
            (skipped.State, skipped.Get(MaintenanceRuns.IsSkipped), Updates.Installed.Count)
        );
        Assert.Contains($"n{down.Number} is ready", skipped.Message, StringComparison.Ordinal);

        Updates.SkipToWindow();
        _run.Advance(10_000);
        down.Start();

        Assert.Equal((JobState.Done, 3), (Finish().State, Updates.Installed.Count));
    }

    [Fact]
    public void A_cancelled_run_ends_its_roll()
    {
        SetAll(SimPatch.Kernel);
        Updates.SkipToWindow();
        Until(() => Roll is { Step: "empty" });
        var cancelled = JobRules.Cancel(MaintenanceRuns.Last(State)!, stopNow: false)!;
        _run.Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(new JobChange(cancelled, [])) });

        Assert.Equal((JobState.Cancelled, JobState.Cancelled, 0), (Finish().State, Roll!.State, Reboots));
        RequireAllReady();
    }

    [Theory]
    [InlineData("inspect")]
    [InlineData("empty")]
    [InlineData("run")]
    [InlineData("reboot")]
    [InlineData("verify")]
    public void A_leader_whose_machine_fails_in_the_middle_changes_nothing_in_the_result(string step)
    {
        Updates.Waiting[_run.Nodes[0]] = Updates.Waiting[_run.Nodes[1]] = SimPatch.Kernel;
        Updates.SkipToWindow();
        Until(() => State.Jobs.Values.Any(job => job.IsOpen && job.Step == step));
        var leader = _run.Leader!;
        leader.CutPower();
        _run.Scheduler.After(30_000, leader.Start);

        var job = Finish();

        Assert.True(job.State == JobState.Done, job.Message);
        Assert.Equal((2, 2, 0), (Reboots, Updates.Installed.Count, Updates.Waiting.Count));
        RequireAllReady();
    }

    [Fact]
    public void A_newer_image_is_deployed_and_a_broken_one_is_rolled_back_once()
    {
        Deploy(Container("blog"), Container("shop"), Container("wiki") with { UpdatesAutomatically = false });
        var (blog, wiki) = (ImageOf("blog"), ImageOf("wiki"));
        Updates.Publish("blog:1", isBroken: true);
        Updates.Publish("wiki:1", isBroken: false);
        var shop = Updates.Publish("shop:1", isBroken: false);

        var job = RunWindow();

        Assert.Equal((JobState.Done, blog, shop, wiki), (job.State, ImageOf("blog"), ImageOf("shop"), ImageOf("wiki")));
        Assert.Contains(
            "The images of shop were updated. The newer image of blog was rolled back",
            job.Message,
            StringComparison.Ordinal
        );
        ForgetHistory("blog");
        var version = State.Running.Components["blog"].Version;
        RunWindow();
        Assert.Equal(version, State.Running.Components["blog"].Version);

        var repaired = Updates.Publish("blog:1", isBroken: false);
        RunWindow();
        Assert.Equal(repaired, ImageOf("blog"));
    }

    [Fact]
    public void An_image_that_a_person_has_rolled_back_is_not_deployed_again()
    {
        Deploy(Container("shop"));
        var old = State.Running.Components["shop"];
        Updates.Publish("shop:1", isBroken: false);
        RunWindow();
        var rollback = new ComponentWrite
        {
            Name = "shop",
            SpecJson = old.SpecJson,
            Returns = true,
        };
        _run.Commit(new CommandEnvelope { PutComponent = new PutComponent { Writes = { rollback } } });
        ForgetHistory("shop");

        RunWindow();

        Assert.Equal(old.Spec.Image!.Id, ImageOf("shop"));
    }

    [Fact]
    public void Data_is_copied_before_the_update_and_returns_after_a_failure_or_the_update_is_skipped()
    {
        Deploy(Container("files") with { Home = HomePolicy.Standby }, Container("lone") with { Home = HomePolicy.Wait });
        var (files, lone) = (State.Running.Components["files"].SpecJson, ImageOf("lone"));
        Updates.Publish("files:1", isBroken: true);
        Updates.Publish("lone:1", isBroken: false);

        Updates.OpenWindow("2h");
        var job = Finish();

        Assert.Equal((files, lone), (State.Running.Components["files"].SpecJson, ImageOf("lone")));
        Assert.Contains(State.Jobs.Values, other =>
            other is { State: JobState.Done } && other.Values.ContainsValue(DataSource.PreUpdateId)
        );
        Assert.Contains(
            "lone was not updated: the newer lone:1 needs a deploy by hand",
            MaintenanceReport.SentencesOf(job)[^1],
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void The_update_of_a_service_without_volumes_covers_the_data_of_its_project()
    {
        var database = Part("db") with
        {
            UpdatesAutomatically = false,
            Folders = new Dictionary<string, string> { ["/data"] = "data" },
        };
        Deploy(Spec("shop") with { Command = [], Home = HomePolicy.Standby, Parts = [database, Part("app")] });
        Updates.Publish("app:1", isBroken: false);

        Updates.OpenWindow("2h");
        Until(() => State.Running.Components["shop"].Version == 2);

        Assert.True(State.Running.Components["shop"].RollsBackData);
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(true, false, true)]
    [InlineData(false, true, true)]
    public void Without_a_standby_an_image_is_tried_only_if_no_old_code_can_misread_the_data(
        bool isCompose,
        bool allowsOldCode,
        bool isTried
    )
    {
        var database = Part("db") with
        {
            UpdatesAutomatically = false,
            Folders = new Dictionary<string, string> { ["/data"] = "data" },
        };
        var policy = UpdatePolicy.Default with { AllowsOldCode = allowsOldCode };
        Deploy(Spec("shop") with { Command = [], Home = HomePolicy.Wait, Parts = [database, Part("app")], Update = policy });
        if (isCompose)
        {
            var record = new VarWrite
            {
                Scope = "component/shop",
                Key = Pryvd.Specs.Compose.ProjectRecord.Key,
                Json = Google.Protobuf.ByteString.CopyFromUtf8("\"{}\""),
            };
            _run.Commit(new CommandEnvelope { SetVars = new SetVars { Writes = { record } } });
        }

        Updates.Publish("app:1", isBroken: false);
        RunWindow();

        Assert.Equal(
            (isTried ? 2L : 1L, false),
            (State.Running.Components["shop"].Version, State.Running.Components["shop"].RollsBackData)
        );
    }

    [Fact]
    public void A_project_gets_all_its_newer_images_or_none()
    {
        Deploy(Spec("shop") with { Command = [], Parts = [Part("server"), Part("worker")] });
        Updates.Publish("server:1", isBroken: false);
        Updates.Publish("worker:1", isBroken: false);
        Updates.Unavailable.Add("worker:1");

        Assert.Contains("shop was not updated: worker:1: no space.", RunWindow().Message, StringComparison.Ordinal);
        Assert.Equal(1, State.Running.Components["shop"].Version);

        Updates.Unavailable.Clear();
        Assert.Contains("The images of shop/server, shop/worker were updated.", RunWindow().Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_image_that_fails_after_minutes_is_not_reported_as_updated()
    {
        Deploy(Container("shop"));
        var id = Updates.Publish("shop:1", isBroken: false);
        Updates.SkipToWindow();
        Until(() => MaintenanceRuns.Last(State) is { } run && UpdateWatch.HasBegun(run));
        Updates.Skip(UpdateWatch.DurationMs / 2);

        Updates.Break(id);
        var host = _run.Nodes.Single(node => node.Id == State.Running.Assignments.ForComponent("shop").Single().Node);
        var process = host.Alive.Single(item => item.Instance.Component == "shop");
        host.Crash(process.Instance, process.Run);
        Until(() => MaintenanceRuns.Last(State) is { IsOpen: false });

        Assert.StartsWith(
            "The maintenance has finished. shop has failed after its update",
            Finish().Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("pull")]
    [InlineData("restore-point")]
    [InlineData("update")]
    public void An_image_is_deployed_once_when_the_leader_dies(string step)
    {
        Deploy(Container("shop"));
        var id = Updates.Publish("shop:1", isBroken: false);
        Updates.SkipToWindow();
        Until(() => MaintenanceRuns.Last(State)?.Step == step);
        var leader = _run.Leader!;
        leader.KillDaemon();
        _run.Scheduler.After(1_000, leader.Start);

        Assert.Equal((JobState.Done, id, 2), (Finish().State, ImageOf("shop"), State.Running.Components["shop"].Version));
    }

    private static ComponentSpec Container(string name) =>
        SimUpdates.WithImage(Spec(name), $"{name}:1") with
        {
            Checks = [new CheckSpec("check", CheckKind.Command, "", "", ["true"], 1_000, 1_000, 1, 1, 0)],
            Update = UpdatePolicy.Default with { DeadlineMs = 20_000 },
        };

    private static PartSpec Part(string name) => new(Container(name));

    private string ImageOf(string name) => State.Running.Components[name].Spec.Image!.Id;

    private void Deploy(params ComponentSpec[] specs)
    {
        Array.ForEach(specs, _run.Put);
        _run.Advance(15_000);
    }

    /// <summary>Applies more versions than the history retains.</summary>
    private void ForgetHistory(string name)
    {
        _run.Advance(15_000);
        for (var priority = 1; priority <= State.Settings.ComponentVersions + 1; priority++)
        {
            _run.Put(State.Running.Components[name].Spec with { Priority = priority });
            _run.Advance(500);
        }
    }

    private static ComponentSpec Spec(string name) =>
        new()
        {
            Name = name,
            Count = 1,
            Command = ["run"],
            Home = HomePolicy.Anywhere,
        };

    private void SetAll(SimPatch patch) => _run.Nodes.ToList().ForEach(node => Updates.Waiting[node] = patch);

    private Job RunWindow()
    {
        Updates.SkipToWindow();
        var last = MaintenanceRuns.Last(State)?.Id;
        Until(() => MaintenanceRuns.Last(State)?.Id != last);
        return Finish();
    }

    /// <summary>Skips the time for which updated projects are watched.</summary>
    private Job Finish()
    {
        Until(() => MaintenanceRuns.Last(State) is { } run && (!run.IsOpen || UpdateWatch.HasBegun(run)));
        if (MaintenanceRuns.Last(State)!.IsOpen)
        {
            Updates.Skip(UpdateWatch.DurationMs);
        }

        Until(() => MaintenanceRuns.Last(State) is { IsOpen: false });
        return MaintenanceRuns.Last(State)!;
    }

    private void Until(Func<bool> condition)
    {
        for (var waitedMs = 0; !condition(); waitedMs += 50)
        {
            if (waitedMs > 600_000)
            {
                Assert.Fail(
                    string.Join('\n', State.Jobs.Values.Select(job => $"{job.Kind} {job.State} {job.Step}: {job.Message}"))
                );
            }

            _run.Advance(50);
        }
    }

    private void RequireAllReady() => Assert.All(State.Nodes.Active, node => Assert.Equal(NodeState.Ready, node.State));
}
