using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;
using Simulation.Components;
using Xunit.Abstractions;

namespace Simulation.Data;

/// <summary>
/// A year that nobody looks at: weekly maintenance windows, machines that die and return, broken images and failing patches, under
/// mirrored projects that write. <see cref="DataChecker"/> follows every write. CI runs the first quarter.
/// </summary>
[Trait("Length", "Slow")]
public sealed class YearTests(ITestOutputHelper output) : IDisposable
{
    private const int Projects = 6;
    private const int MaxDurationMs = 900_000;

    /// <summary>The events of a quarter's weeks. The seed chooses their machines and projects.</summary>
    private static readonly Week[] Quarter =
    [
        Week.Patches,
        Week.Death | Week.Image,
        Week.Quiet,
        Week.Reboots | Week.BrokenImage,
        Week.FailingPatch,
        Week.Reboots | Week.LeaderDies,
        Week.Image | Week.BrokenImage,
        Week.Death | Week.FailingPatch,
        Week.Patches,
        Week.Death | Week.Reboots,
        Week.Quiet,
        Week.Quiet,
        Week.Quiet,
    ];

    private readonly DataRun _run = new(
        ulong.Parse(
            Environment.GetEnvironmentVariable("SIM_DATA_SEED") ?? "1",
            System.Globalization.CultureInfo.InvariantCulture
        ),
        new DataOptions(HomePolicy.Standby, false, false, Count: 3)
        {
            IsContinuous = true,
            SizeMb = 20,
            WriteIntervalMs = 2_000,
        }
    );

    [Flags]
    private enum Week
    {
        Quiet = 0,
        Patches = 1,
        Reboots = 2,
        FailingPatch = 4,
        Image = 8,
        BrokenImage = 16,
        Death = 32,
        LeaderDies = 64,
    }

    private ClusterState State => _run.State;

    private SimUpdates Updates => _run.Cluster.Updates;

    private bool IsProtected =>
        State.Nodes.Active.All(node => node.State == NodeState.Ready)
        && State.Running.Assignments.All.All(item => item.History.Sync.InSync && State.Running.IsServing(item));

    private List<(NodeId, long, NodeId?)> Places =>
        [.. State.Running.Assignments.All.Select(item => (item.Node, item.Generation, item.Standby))];

    public void Dispose() => _run.Dispose();

    [Fact]
    public void The_cluster_stays_patched_and_balanced_and_loses_no_write()
    {
        for (var number = 0; number < Projects; number++)
        {
            var spec = _run.Options.CreateSpec() with { Name = $"p{number}", Count = 1 };
            _run.Cluster.Put(SimUpdates.WithImage(spec, $"{spec.Name}:1"));
        }

        Await(() => State.Running.Assignments.Count == Projects + _run.Options.Count && IsProtected);
        _run.Cluster.Committed = RequireBudget;
        Updates.SetWindow("sun 03:00 2h UTC");
        var weeks = Environment.GetEnvironmentVariable("CI") is null ? 52 : Quarter.Length;
        for (var (week, quietWeeks) = (0, 0); week < weeks; week++)
        {
            var (events, before) = (Quarter[week % Quarter.Length], Places);
            _run.Note($"== week {week + 1}: {events}");
            Live(events);
            quietWeeks = events == Week.Quiet ? quietWeeks + 1 : 0;
            Require(quietWeeks < 3 || before.SequenceEqual(Places), "a settled cluster has moved something");
        }

        output.WriteLine(string.Join(", ", _run.Counts.Select(count => $"{count.Value} {count.Key}")));
        Assert.All(["lossless failover", "standby handed over", "rebalanced"], what => Assert.Contains(what, _run.Counts.Keys));
        Assert.Equal(_run.Counts["failover done"], _run.Counts["lossless failover"]);
    }

    private void Live(Week events)
    {
        if (events.HasFlag(Week.Death))
        {
            var machine = _run.Pick(_run.Machines.Where(item => State.Running.Assignments.On(item.Id).Any()))!;
            _run.Faults.CutPower(machine, 30_000);
            Await(() => _run.IsKnownDead(machine));
            Spread();
        }

        var expected = PublishImages(events);
        AddPatches(events);
        var run = RunWindow(events.HasFlag(Week.LeaderDies));
        var outcome = events.HasFlag(Week.FailingPatch) ? JobState.Failed : JobState.Done;
        Require(run.State == outcome, $"the run is {run.State}: {run.Message}");
        Require(State.Nodes.Active.All(node => node.State == NodeState.Ready), "the run has left a node out of service");
        if (outcome == JobState.Done)
        {
            var loads = MachineLoads.Score(State).Values.Select(load => load.Projects).ToList();
            Require(loads.Max() <= loads.Average() + 1, $"the machines have {string.Join(", ", loads)} projects");
            Require(Updates.Waiting.Count == 0, "a machine was not patched");
            Require(expected.All(image => ImageOf(image.Key) == image.Value), $"a project has the wrong image: {run.Message}");
        }

        if (State.Jobs.Values.Any(job => job.Id > run.Id && job.Get(Pryvd.Operations.RebalanceJob.Moved).Count > 0))
        {
            _run.Count("rebalanced");
        }

        Updates.Waiting.Clear();
        Spread();
    }

    /// <returns>The image that each project must have after the window.</returns>
    private Dictionary<string, string> PublishImages(Week events)
    {
        var expected = Enumerable.Range(0, Projects).Select(number => $"p{number}").ToDictionary(name => name, ImageOf);
        var first = _run.Cluster.Next(Projects);
        if (events.HasFlag(Week.Image))
        {
            expected[$"p{first}"] = Updates.Publish($"p{first}:1", isBroken: false);
        }

        if (events.HasFlag(Week.BrokenImage))
        {
            Updates.Publish($"p{(first + 1) % Projects}:1", isBroken: true);
        }

        return expected;
    }

    private void AddPatches(Week events)
    {
        var nodes = _run.Cluster.Nodes.OrderBy(_ => _run.Cluster.Next(1_000)).ToList();
        SimPatch[] patches = events switch
        {
            _ when events.HasFlag(Week.FailingPatch) => [SimPatch.Fails],
            _ when events.HasFlag(Week.Reboots) => [SimPatch.Kernel, SimPatch.NeedsReboot],
            _ when events.HasFlag(Week.Patches) => [SimPatch.Plain, SimPatch.Engine],
            _ => [],
        };
        foreach (var (node, patch) in nodes.Zip(patches))
        {
            Updates.Waiting[node] = patch;
        }
    }

    private Job RunWindow(bool leaderDies)
    {
        var last = MaintenanceRuns.Last(State)?.Id;
        Updates.SkipToWindow();
        _run.Cluster.SkipTime(TimeSpan.Zero);
        Await(() => MaintenanceRuns.Last(State)?.Id != last);
        if (leaderDies)
        {
            _run.Pass(5_000 + _run.Cluster.Next(20_000));
            Await(() => _run.HasLeader && _run.Machines.All(_run.Faults.IsAvailable));
            _run.Faults.KillDaemon(_run.MachineOf(_run.Cluster.Leader!.Id), 2_000);
        }

        Await(() => MaintenanceRuns.Last(State) is { } run && (!run.IsOpen || UpdateWatch.HasBegun(run)));
        if (MaintenanceRuns.Last(State)!.IsOpen)
        {
            _run.Cluster.SkipTime(TimeSpan.FromMilliseconds(UpdateWatch.DurationMs));
        }

        Await(() => !MaintenanceRuns.Last(State)!.IsOpen);
        return MaintenanceRuns.Last(State)!;
    }

    /// <summary>Lets the nodes become stable, and requires that no standby leaves sync while they spread out.</summary>
    private void Spread()
    {
        Await(() => IsProtected && _run.HasLeader);
        _run.Pass(6_000);
        _run.Cluster.SkipTime(TimeSpan.FromMinutes(11));
        var all = _run.Machines.Select(machine => machine.Id).ToHashSet();
        Await(() =>
        {
            Require(IsProtected, "a project is less protected while standbys spread");
            return !CopySpreading.MustWait(State, all)
                && CopySpreading.Choose(_run.Cluster.Leader!.LeaderLoop.Input!, all) is null;
        });
    }

    private void RequireBudget()
    {
        var stopped = State.Running.Assignments.ForComponent(DataOptions.Name).Count(item => !item.Wanted);
        var outOfService = State.Nodes.Active.Count(node => node.State is NodeState.Draining or NodeState.Maintenance);
        Require(stopped <= 1 && outOfService <= 1, "two instances of one component, or two nodes, are out of service");
    }

    private string ImageOf(string project) => State.Running.Components[project].Spec.Image!.Id;

    private void Await(Func<bool> condition) => Require(_run.PassUntil(condition, MaxDurationMs), "the cluster is stuck");

    private void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            Assert.Fail($"{otherwise}\n{_run.Trace(80)}");
        }
    }
}
