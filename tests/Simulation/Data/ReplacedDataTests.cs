using Pryvd.Model.Components;

namespace Simulation.Data;

/// <summary>
/// Rule 3: an operator replaces the data while the standby node is unreachable, and the instance's node then fails. The standby
/// still has the replaced data. Random runs rarely reach this state, because a sync normally follows the replacement at once.
/// </summary>
public sealed class ReplacedDataTests
{
    private const int MaxDurationMs = 60_000;
    private const int HomeDownMs = 40_000;

    private static readonly InstanceId Instance = new(DataOptions.Name, 0);

    [Theory]
    [InlineData("restore")]
    [InlineData("data rollback")]
    public void A_failover_does_not_bring_back_replaced_data(string replacement)
    {
        using var run = OperationPairTests.Begin(DataOperations.Named("standby round"));
        var model = run.Checker[Instance];
        var before = run.State.Running.Assignments.Find(Instance)!;
        var (home, standbyNode) = (run.MachineOf(before.Node), run.MachineOf(before.Standby!.Value));
        Assert.True(run.PassUntil(() => !standbyNode.Standbys.IsInRound && HasNewestData(), MaxDurationMs), run.Trace(60));

        // A data rollback fetches its copy from the standby node, so the link fails only once the copy is in place.
        DataOperations.Named(replacement).Start(run, Instance);
        Assert.True(run.PassUntil(() => model.Alternatives.Count > 0, MaxDurationMs), run.Trace(60));
        run.Cluster.Cut(home.Node, standbyNode.Node);
        run.Cluster.Cut(standbyNode.Node, home.Node);
        Assert.True(run.PassUntil(() => model.Replaced.Count > 0, MaxDurationMs), run.Trace(60));
        Assert.Equal(before.Standby, run.State.Running.Assignments.Find(Instance)!.Standby);

        run.Faults.CutPower(home, HomeDownMs);
        run.Cluster.HealLinks();
        run.Pass(HomeDownMs);
        new Healing(run).Require();
        Assert.Equal(before.Node, run.State.Running.Assignments.Find(Instance)!.Node);

        bool HasNewestData() =>
            standbyNode.Standbys.FreshCopyOf(Instance) is { } data
            && model.History[data].Format == model.History[model.Current.Head].Format;
    }
}
