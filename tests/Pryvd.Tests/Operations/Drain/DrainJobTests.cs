using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

/// <summary>O4: the instances that a drain waits for.</summary>
public sealed class DrainJobTests
{
    private readonly MemoryRecords _records = MakeRunning.Cluster(1).Raised();

    /// <summary>The planner does not move such instances, so a drain would wait forever.</summary>
    [Fact]
    public void What_is_stopped_or_has_run_once_keeps_no_node_from_being_drained()
    {
        Run(MakeRunning.Spec("once") with { Home = HomePolicy.Anywhere, Checks = [RunOnce.Check] });
        Run(MakeRunning.Spec("web") with { Home = HomePolicy.Anywhere });
        Assert.Equal(["once/0", "web/0"], Leaving);

        Report("once", "stopped", StatusNote.Done.Sentence());
        _records.Apply(MakeRunning.Change("web", stopped: true));
        _records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "stop", "web", 0, "n1")));
        Assert.Equal(["web/0"], Leaving);

        Report("web", "stopped");
        Assert.Empty(Leaving);

        _records.Apply(MakeRunning.Change("web", stopped: false));
        _records.Apply(MakeRunning.Change("once", restartAll: true));
        Assert.Equal(["once/0", "web/0"], Leaving);
    }

    private IReadOnlyList<string> Leaving => DrainJob.Leaving(_records.State, _records.State.Nodes.Find("n1")!);

    private void Run(ComponentSpec spec)
    {
        _records.Apply(MakeRunning.Put(spec));
        _records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", spec.Name, 0, "n1")));
        Report(spec.Name, "healthy");
    }

    private void Report(string component, string state, string detail = "") => Assert.Equal("ok", _records.Apply(MakeRunning.Status("id1", _records.Assigned(component, 0), state, detail)).Code);
}
