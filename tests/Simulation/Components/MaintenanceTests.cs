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
            other is { State: JobState.Done } && other.Values.ContainsValue(RestoreJob.PreUpdate)
        );
        Assert.Contains(
            "lone did not get the newer lone:1: it has data",
            MaintenanceReport.SentencesOf(job)[^1],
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

    private Job Finish()
    {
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
