using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

namespace Pryvd.Planning;

/// <summary>Decides whether a new compose project gets a continuous standby, if its file names none.</summary>
internal static class DefaultStandbys
{
    private const int MinVoters = 3;

    public static string Describe(ComponentSpec spec) =>
        $"{NamespaceName.Local(spec.Name)} gets a continuous standby. Its writes are slower, and it stops while the cluster has no majority. "
        + "'x-pryvd: { standby: none }' keeps its data on one machine.";

    public static bool Suits(ClusterState state, ClusterView view, ComponentSpec spec)
    {
        var isPreview = state.Settings.Namespaces.GetValueOrDefault(NamespaceName.OfComponent(spec.Name)) is { ExpiresMs: > 0 };
        var candidates = new MachineLoss(state, voters: []).CandidatesFor(spec);
        return spec is { Cloned: null, Schedule: null }
            && spec.Parts.Any(part => StandIns.WritesData(part) && !part.IsCache)
            && !spec.HasDatabases
            && !isPreview
            && SettingRule.Standby.Find(state.Vars) is null
            && state.Nodes.Active.Count(node => node.Role != NodeRole.Observer) >= MinVoters
            && candidates.Count > 1
            && new MirrorFitness(state, view, leader: default, _ => TimeSpan.Zero).FindObstacle(spec, home: null, candidates)
                is null;
    }
}
