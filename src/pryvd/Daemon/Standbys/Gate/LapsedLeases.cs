using System.Collections.Concurrent;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Mirroring;

/// <summary>Reports the mirrored instances that were paused or killed for want of a lease, and have continued on this node.</summary>
internal sealed class LapsedLeases(Func<ClusterState> state, NodeId node)
{
    private const long ShownForMs = 15 * 60_000;

    /// <summary>The generation in which each instance was last killed, and when its lease had ended.</summary>
    private readonly ConcurrentDictionary<InstanceId, (long Generation, long BootMs)> _kills = new();

    private readonly ConcurrentDictionary<InstanceId, (string Effect, long BootMs)> _lapses = new();

    public IEnumerable<NodeWarning> Warnings =>
        _lapses
            .Where(item => BootClock.NowMs() - item.Value.BootMs < ShownForMs && IsMirroredHere(item.Key))
            .OrderBy(item => item.Key)
            .Select(item => new NodeWarning(NodeWarningKind.LeaseLapsed, $"{item.Key}") { Detail = item.Value.Effect });

    public void Observe(DriverInstance run)
    {
        var instance = run.Instance.Parent;
        if (!IsMirroredHere(instance))
        {
            _lapses.TryRemove(instance, out _);
            _kills.TryRemove(instance, out _);
        }
        else if (run.End is { Cause: RunEndCause.Fenced } end)
        {
            _kills[instance] = (run.Generation, Math.Min(end.EndedBootMs, run.LeaseEndBootMs ?? long.MaxValue));
        }
        else if (run.End is null && _kills.TryRemove(instance, out var kill) && kill.Generation == run.Generation)
        {
            Note(instance, $"was down for {Age.Format(BootClock.NowMs() - kill.BootMs)} and has restarted", BootClock.NowMs());
        }
        else if (run.Lapse is var (fromMs, untilMs))
        {
            Note(instance, $"could send nothing for {Age.Format(untilMs - fromMs)}", untilMs);
        }
    }

    /// <summary>The containers of one instance report the same lapse, and each change of a warning is written to the log.</summary>
    private void Note(InstanceId instance, string effect, long bootMs) =>
        _lapses.AddOrUpdate(instance, (effect, bootMs), (_, known) => bootMs - known.BootMs > 1_000 ? (effect, bootMs) : known);

    private bool IsMirroredHere(InstanceId instance) =>
        state().Running.Assignments.Find(instance) is { } assignment
        && assignment.Node == node
        && Standbys.WantsMirror(assignment.Spec);
}
