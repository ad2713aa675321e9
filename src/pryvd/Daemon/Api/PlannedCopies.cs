using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Planning;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Measures the data that a plan gives its first second copy, because no node has reported its size yet.</summary>
internal static class PlannedCopies
{
    /// <param name="specs">The specs as the request has them, without the default standby.</param>
    /// <returns>The notes for the plan.</returns>
    public static async Task<List<string>> DescribeAsync(
        ClusterSession session,
        PlanComponentsReply plan,
        IEnumerable<ComponentSpec> specs,
        CancellationToken cancel
    )
    {
        var state = session.Store.Read().State;
        var notes = new List<string>();
        foreach (var spec in specs)
        {
            var planned = plan.AddsDefaultStandby ? spec with { StandbyMs = spec.StandbyMs ?? Standbys.Continuous } : spec;
            if (
                state.Running.Components.GetValueOrDefault(spec.Name) is not { Spec: var deployed }
                || DiskNeeds.WantsCopy(state, deployed)
                || !DiskNeeds.WantsCopy(state, planned)
            )
            {
                continue;
            }

            var sizes =
                from copy in (await ClusterCopies.ListAsync(session, spec.Name, measure: true, cancel)).Copies
                where copy is { Role: CopyRole.Home, Instance: not null, Bytes: > 0 }
                where state.Running.Assignments.Find(copy.Instance!.Value)?.Node == copy.Node
                select KeyValuePair.Create($"{copy.Instance}", new MirrorSize { Bytes = (long)copy.Bytes! });
            notes.AddRange(DiskNeeds.Describe(state, planned, sizes.ToDictionary(StringComparer.Ordinal)));
        }

        return notes;
    }
}
