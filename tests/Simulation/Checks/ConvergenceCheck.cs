using Pryv.Consensus.Membership;
using Pryv.Consensus.Wire;

namespace Simulation;

/// <summary>
/// Checks convergence: one leader, one configuration, and all members have applied everything and have the same state.
/// </summary>
public static class ConvergenceCheck
{
    /// <summary>Returns why the cluster has not converged, or null if it has.</summary>
    public static string? FindObstacle(Cluster cluster)
    {
        if (cluster.Leader() is not { Process: { } leader } machine)
        {
            return "nobody leads";
        }

        var core = leader.Core;
        if (cluster.Operator.Goal is { } goal)
        {
            return $"the operator still wants the {goal}, {machine.Name} leads {Describe.Format(core.Configuration)}";
        }

        if (core.Configuration.IsJoint || core.ConfigurationIndex > core.Commit || core.Commit != core.LastIndex)
        {
            return $"{machine.Name} has not committed all that it holds";
        }

        return core
            .Configuration.Members.Keys.Select(id => FindObstacle(cluster.Machines.FirstOrDefault(m => m.Member == id), machine))
            .FirstOrDefault(reason => reason is not null);
    }

    /// <summary>Compares by content, because a configuration's index is lost when its entry is compacted.</summary>
    public static bool IsSame(Configuration left, Configuration right) =>
        left == right || ConfigurationCodec.Encode(left).Span.SequenceEqual(ConfigurationCodec.Encode(right).Span);

    private static string? FindObstacle(Machine? member, Machine leader)
    {
        if (member?.Process is not { } process)
        {
            return $"{member?.Name ?? "a member"} does not run";
        }

        var core = leader.Process!.Core;
        if (process.Core.Term != core.Term || process.Core.Leader != leader.Member)
        {
            return $"{member.Name} does not follow {leader.Name}";
        }

        if (process.Replica.Applied != core.Commit)
        {
            return $"{member.Name} has applied {process.Replica.Applied} of {core.Commit}";
        }

        if (!IsSame(process.Core.Configuration, core.Configuration))
        {
            return $"{member.Name} has another configuration";
        }

        return member.Store.Current.Digest == leader.Store.Current.Digest ? null : $"{member.Name} has another digest";
    }
}
