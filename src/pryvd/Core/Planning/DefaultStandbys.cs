using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

namespace Pryvd.Planning;

/// <summary>Decides which standby the cluster can give a compose project whose file names none.</summary>
internal static class DefaultStandbys
{
    private const int MinVoters = 3;

    /// <summary>Without the gate, every flush costs a round trip.</summary>
    private const int MaxUngatedRoundTripMs = 2;

    /// <summary>Says what a project gets that its file has not asked for.</summary>
    public static string Describe(ComponentSpec spec)
    {
        var name = NamespaceName.Local(spec.Name);
        return Standbys.KindOf(spec) switch
        {
            StandbyKind.Failover =>
                $"{name} gets a continuous standby. Its writes are slower, and it stops while the cluster has no majority. "
                    + "'x-pryvd: { standby: none }' keeps its data on one machine.",
            StandbyKind.Copy =>
                $"{name} gets a continuous copy on another machine, which does not take over by itself. Its writes are slower. "
                    + "'x-pryvd: { standby: none }' keeps its data on one machine.",
            _ => $"{name} has no data, so it starts on another machine if its own fails, and stops while the cluster has no "
                + "majority. 'x-pryvd: { exclusive: false }' keeps it running then, and 'home: move' keeps it on its machine.",
        };
    }

    public static StandbyKind Offer(ClusterState state, MirrorFitness fitness, ComponentSpec spec)
    {
        var isPreview = state.Settings.Namespaces.GetValueOrDefault(NamespaceName.OfComponent(spec.Name)) is { ExpiresMs: > 0 };
        var home = state.Running.Assignments.ForComponent(spec.Name).FirstOrDefault()?.Node;
        var candidates = new MachineLoss(state, voters: []).CandidatesFor(spec);
        if (
            spec is not { Cloned: null, Schedule: null }
            || isPreview
            || SettingRule.Standby.Find(state.Vars) is not null
            || candidates.Count < 2
            || fitness.FindObstacle(spec, home, candidates) is not null
        )
        {
            return StandbyKind.None;
        }

        var hasSpareVoter = state.Nodes.Active.Count(node => node.Role != NodeRole.Observer) >= MinVoters;
        var wouldBeSlow = Gates.FindObstacle(spec) is not null && fitness.FindRoundTripMs(candidates) > MaxUngatedRoundTripMs;
        return hasSpareVoter && !wouldBeSlow ? StandbyKind.Failover : StandbyKind.Copy;
    }
}
