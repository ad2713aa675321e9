using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;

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

    /// <summary>Decides from the project's needs and the nodes' facts alone. Deploys apply the result, and plans explain it.</summary>
    public static StandbyOffer Offer(ClusterState state, MirrorFitness fitness, ComponentSpec spec)
    {
        var home = state.Running.Assignments.ForComponent(spec.Name).FirstOrDefault()?.Node;
        var candidates = new MachineLoss(state, voters: []).CandidatesFor(spec);
        if ((FindObstacleToCopy(state, spec, candidates) ?? fitness.FindObstacle(spec, home, candidates)) is { } obstacle)
        {
            return new StandbyOffer(StandbyKind.None, obstacle);
        }

        if (MachineNeeds.FindTie(spec) is { } tie)
        {
            return new StandbyOffer(StandbyKind.Copy, $"it needs {tie.Text} of its machine");
        }

        if (MachineNeeds.For(spec) is [{ Hardware: not null } need, ..] && candidates.Count(node => HasHardware(node, spec)) < 2)
        {
            return new StandbyOffer(StandbyKind.Copy, $"no second node has {need.Text}");
        }

        // The only voter can record by itself that its standby is behind. Any other node would stop with that voter.
        if (FindOnlyVoter(state, fitness.Leader) is { } voter && !RunsOnVoter(state, spec, home, candidates, voter))
        {
            return new StandbyOffer(StandbyKind.Copy, "the cluster has only one voter, and the project runs on another machine");
        }

        var isDistant = fitness.FindRoundTripMs(candidates) > MaxUngatedRoundTripMs;
        var offer =
            isDistant && Gates.FindObstacle(spec) is { } wayOut
                ? new StandbyOffer(StandbyKind.Copy, $"{wayOut}, so each flush would wait for a distant machine")
                : new StandbyOffer(StandbyKind.Failover);
        return offer with { HasSuccessor = true };
    }

    /// <summary>Returns the leader if the cluster is too small for three voters, and otherwise null.</summary>
    public static NodeId? FindOnlyVoter(ClusterState state, NodeId? leader) =>
        state.Nodes.Active.Where(node => node.Role != NodeRole.Observer).Skip(MinVoters - 1).Any() ? null : leader;

    /// <summary>Whether a project belongs on the only voter, without which its lease ends.</summary>
    public static bool PrefersVoter(ComponentSpec spec) =>
        spec is { Kind: MemberKind.Main, Count: 1, Parts.Count: > 0, IsLeased: true, IsReplicated: false };

    private static string? FindObstacleToCopy(ClusterState state, ComponentSpec spec, List<Node> candidates) =>
        spec switch
        {
            { Cloned: not null } => "it is a clone",
            { Schedule: not null } => "it runs on a schedule",
            _ when state.Settings.Namespaces.GetValueOrDefault(NamespaceName.OfComponent(spec.Name)) is { ExpiresMs: > 0 } =>
                "it is a preview",
            _ when SettingRule.Standby.Find(state.Vars) is not null => $"{SettingRule.Standby.Key} is set",
            _ when candidates.Count < 2 => "no second node is ready to run it",
            _ => null,
        };

    private static bool HasHardware(Node node, ComponentSpec spec) =>
        MachineNeeds.HardwareOf(spec).All(NodeHardware.Of(node).Contains);

    /// <summary>A new project goes to the voter, unless its file or a taken port keeps it from there.</summary>
    private static bool RunsOnVoter(ClusterState state, ComponentSpec spec, NodeId? home, List<Node> candidates, NodeId voter)
    {
        // Only a cluster of 0.11 reports what the survivor cannot know.
        if (CommandVersions.FindNodeBehind(state, FeatureVersions.StandbysOfTwo) is not null)
        {
            return false;
        }

        if (home is not null)
        {
            return home == voter;
        }

        var taken = state.Running.Assignments.On(voter).SelectMany(assignment => assignment.AllPorts.Values).ToHashSet();
        return candidates.Find(node => node.Id == voter) is { } node
            && spec.Count == 1
            && (spec.PreferredNode.Length == 0 || spec.PreferredNode == node.Name)
            && HasHardware(node, spec)
            && !spec.Ports.Any(port => port.Fixed is { } number && taken.Contains(number));
    }
}
