using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Networking;

namespace Pryvd.Alerts;

internal static class DelegationAlerts
{
    public static IEnumerable<Notice> Collect(ClusterState state) =>
        PublicZone.Find(state) is { } zone && ServingNodes.TextOf(state, PublicZone.ProblemKey) is { } problem
            ?
            [
                new Notice(
                    AlertCode.DelegationBroken,
                    "cluster/dns",
                    $"The delegation of {zone.Name} does not work: {Clip.To(problem, 100)}. Check the records at your DNS provider, and that port 53 is open for UDP and TCP."
                ),
            ]
            : [];
}
