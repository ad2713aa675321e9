using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Orders the starts and stops of an instance's parts: a part waits for its dependencies and for runs of the previous version.
/// </summary>
public sealed partial class AgentCore
{
    private bool _hasPartTurned;

    /// <summary>
    /// The known parts of each instance at the start of a step. This index avoids scanning all instances for each part.
    /// </summary>
    private ILookup<InstanceId, InstanceId> _parts = Array.Empty<InstanceId>().ToLookup(id => id);

    /// <summary>Returns the state of the parts of a component's instances, for display.</summary>
    public IReadOnlyList<InstanceFacts> PartsOf(string component) =>
        [.. _instances.Values.Where(facts => facts.Instance.Component == component && facts.Order is { Whole: not null, IsRelease: false }).OrderBy(facts => facts.Instance)];

    private bool IsToStartAgain(InstanceFacts facts) => _stopsAtMs is null && facts is { Order.Wanted: true, Again: { } again, Current: { } run } && run.Run == again && !facts.Asked.Contains(again);

    /// <summary>Returns the other known parts of the same instance, including those of a previous version.</summary>
    private IEnumerable<InstanceFacts> Others(InstanceFacts facts) =>
        _parts[facts.Instance.Whole].Where(other => other != facts.Instance && _instances.ContainsKey(other)).Select(Facts);

    /// <summary>Returns the parts in the instance's current assignment.</summary>
    private IEnumerable<InstanceFacts> Parts(InstanceFacts facts) =>
        facts.Order?.Whole is { } whole ? PartOrders.Of(whole).Select(part => Facts(part.Instance)) : [];

    /// <summary>
    /// Parts switch to a new version together, so a part that is ready waits for the others while all keep running. Parts that do
    /// not change are not waited for.
    /// </summary>
    private VersionFacts VersionOf(InstanceFacts facts)
    {
        var own = VersionAt(facts);
        if (own.Stage == VersionStage.Ready && Parts(facts).Where(part => !IsAsOrdered(part)).Select(VersionAt).FirstOrDefault(version => version.Stage == VersionStage.Failed) is { } failed)
        {
            // Only the part whose version failed retries.
            return failed with { RetryAtMs = failed.RetryAtMs is null ? null : long.MaxValue };
        }

        if (own.Stage != VersionStage.Ready)
        {
            return own;
        }

        if (Parts(facts).Any(part => VersionAt(part).Stage != VersionStage.Ready && !IsAsOrdered(part)))
        {
            return own with { Stage = VersionStage.Making };
        }

        return Unreleased(facts) ?? own;
    }

    private static bool IsAsOrdered(InstanceFacts part) => part.Current is { } run ? part.Obeys(run) : part.Status is { State: InstanceState.GaveUp } || LocalDiff.IsDone(part);

    private VersionFacts VersionAt(InstanceFacts facts) => facts.Version is { } key ? _versions.GetValueOrDefault(key, VersionFacts.Unknown) : VersionFacts.Unknown;

    /// <summary>Returns a waiting step if the part cannot start yet, and otherwise null.</summary>
    private LocalStep? AwaitedParts(InstanceFacts facts)
    {
        if (facts.Order!.IsRelease)
        {
            return AwaitedByRelease(facts);
        }

        if (Others(facts).FirstOrDefault(other => other is { Order: null, IsIdle: false } || (other.Current is { } run && !other.Obeys(run))) is { } former)
        {
            return LocalStep.Say(InstanceState.Starting, $"waits for the previous run to exit ({former.Instance})");
        }

        var spec = facts.Order!.Spec;
        var awaited = spec.After.Select(item => (Name: item.Key, Stage: item.Value)).Where(item => !IsAt(Facts(facts.Instance with { Part = item.Name }), item.Stage)).ToList();
        if (awaited.Count == 0 && OwnerOfNetwork(facts) is { } owner && !IsAt(owner, PartStage.Running))
        {
            awaited.Add((spec.Network, PartStage.Running));
        }

        return awaited.Count == 0 ? null : LocalStep.Say(InstanceState.Starting, $"waits until {string.Join(" and ", awaited.Select(item => $"{item.Name} is {item.Stage.Word()}"))}");
    }

    /// <summary>Returns the part whose network this part shares, or null.</summary>
    private InstanceFacts? OwnerOfNetwork(InstanceFacts facts) =>
        facts.Order is { Whole: not null, Spec.Network: not ("" or PartNetwork.Node or PartNetwork.None) and var owner } ? Facts(facts.Instance with { Part = owner }) : null;

    /// <summary>
    /// A container that shares another container's network becomes unreachable when that owner exits, and podman cannot remove
    /// the owner while it is shared. Runs are numbered in start order, so a higher run number of the owner shows the same loss
    /// after a daemon restart.
    /// </summary>
    private bool HasLostNetwork(InstanceFacts facts) => _stopsAtMs is null && facts is { Order.Wanted: true, Current: { } run } && !facts.Asked.Contains(run.Run)
        && OwnerOfNetwork(facts) is { } owner && (owner.Current is null || owner.Current.Run > run.Run);

    private static LocalStep LostNetwork(InstanceFacts facts) =>
        LocalStep.Say(InstanceState.Starting, $"restarts because it uses the network of {facts.Order!.Spec.Network}, which restarted") with { Action = LocalAction.Stop, Run = facts.Current!.Run };

    private static bool IsAt(InstanceFacts part, PartStage stage) => LocalDiff.IsDone(part) || (part.Current is { IsStarting: false } run && part.Obeys(run)
        && (stage == PartStage.Running || (stage == PartStage.Healthy && part.Status is { State: InstanceState.Healthy })));

    /// <summary>
    /// Delays the stop of a part until the dependent parts that are also stopping have exited. A part that fails its checks is
    /// stopped immediately.
    /// </summary>
    private bool IsStillNeeded(InstanceFacts facts, long run) => _stopsAtMs is null && !IsUnwell(facts, run) && Parts(facts).Any(other =>
        other is { IsIdle: false, Current: not { ProgramEnded: true }, Order: { } order } && (order.Spec.After.ContainsKey(facts.Instance.Part) || order.Spec.Network == facts.Instance.Part)
        && (!order.Wanted || (other.Current is { } alive && !other.Obeys(alive))));

    /// <summary>Once another part has stopped, clients of the instance have already been routed elsewhere.</summary>
    private bool HasOtherStopped(InstanceFacts facts) => Parts(facts).Any(other => other.Instance != facts.Instance && other.IsIdle && !LocalDiff.IsDone(other));
}
