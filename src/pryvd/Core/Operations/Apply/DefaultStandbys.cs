using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Planning;

namespace Pryvd.Operations;

/// <summary>Chooses the standby of a compose project whose file names none. A deployed project keeps what it has.</summary>
internal static class DefaultStandbys
{
    private const int MinVoters = 3;

    /// <param name="view">Null gives no new project a standby.</param>
    /// <param name="choice">What the client has chosen instead, or null.</param>
    public static ComponentSpec Apply(ClusterState state, ClusterView? view, ComponentSpec spec, bool? choice)
    {
        // The import writes 'home: move' unless the file has something else.
        if (spec is not { StandbyMs: null, Home: HomePolicy.Move } || !Standbys.AreSupported(spec))
        {
            return spec;
        }

        var deployed = state.Running.Components.GetValueOrDefault(spec.Name) is { Deleting: false } found ? found.Spec : null;
        var isMirrored = choice
            ?? (deployed is null ? view is not null && Suits(state, view, spec) : Standbys.IsContinuous(deployed));
        return isMirrored ? spec with { StandbyMs = Standbys.Continuous, Home = HomePolicy.Standby } : spec;
    }

    public static string Describe(ComponentSpec spec) =>
        $"{NamespaceName.Local(spec.Name)} gets a continuous standby. Its writes are slower, and it stops while the cluster has no majority. "
        + "'x-pryvd: { standby: none }' keeps its data on one machine.";

    private static bool Suits(ClusterState state, ClusterView view, ComponentSpec spec)
    {
        var isPreview = state.Settings.Namespaces.GetValueOrDefault(NamespaceName.OfComponent(spec.Name)) is { ExpiresMs: > 0 };
        var candidates = new MachineLoss(state, voters: []).CandidatesFor(spec);
        return spec is { Cloned: null, Schedule: null }
            && spec.Parts.Any(part => StandIns.WritesData(part) && !part.IsCache)
            && Gates.FindObstacle(spec) is null
            && !isPreview
            && SettingRule.Standby.Find(state.Vars) is null
            && CommandVersions.FindNodeBehind(state, FeatureVersions.Gates) is null
            && state.Nodes.Active.Count(node => node.Role != NodeRole.Observer) >= MinVoters
            && candidates.Count > 1
            && new MirrorFitness(state, view, leader: default, _ => TimeSpan.Zero).FindObstacle(spec, home: null, candidates)
                is null;
    }
}
