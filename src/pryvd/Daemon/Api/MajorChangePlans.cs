using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Sessions;
using ComponentSpec = Pryvd.Model.Components.ComponentSpec;

namespace Pryvd.Api;

/// <summary>Describes what another major version of PostgreSQL costs, and refuses a deploy that has not confirmed it.</summary>
internal static class MajorChangePlans
{
    /// <summary>Measured with the tables of pgbench on two cores. Data with many indexes takes longer.</summary>
    private const long BytesPerSecond = 20 << 20;

    private const long FixedPauseMs = 10_000;

    private static readonly TimeSpan MeasureTimeout = TimeSpan.FromSeconds(10);

    public static async Task AddToAsync(
        PlanComponentsReply plan,
        ClusterSession session,
        IEnumerable<ComponentSpec> specs,
        CancellationToken cancel
    )
    {
        var state = session.Store.Read().State;
        foreach (var (spec, change) in Find(state, specs))
        {
            var note = change.IsUpgrade
                ? DescribeUpgrade(spec, change, await MeasureAsync(session, spec, change, cancel))
                : $"{NameOf(spec, change)} returns from PostgreSQL {change.From} to {change.To}, with the data from before its upgrade, "
                    + "which is kept for a day after it. All later writes are set aside, and deleted a day later.";
            plan.Notes.Add(note);
            plan.MajorChanges.Add(note);
        }
    }

    /// <exception cref="Grpc.Core.RpcException">The request changes a major version, and does not say so.</exception>
    public static void RequireConsent(ClusterState state, ApplyComponentsRequest request, IEnumerable<ComponentSpec> specs)
    {
        if (!request.ChangesMajor && Find(state, specs) is [var (spec, change), ..])
        {
            throw Errors.Conflict(
                $"Nothing was changed: {NameOf(spec, change)} would go from PostgreSQL {change.From} to {change.To}. Deploy it with "
                    + "the command line of this release, and add --postgres-major."
            );
        }
    }

    private static List<(ComponentSpec Spec, MajorChange Change)> Find(ClusterState state, IEnumerable<ComponentSpec> specs)
    {
        var all = specs.SelectMany(spec => MajorVersions.OfDeploy(state.Running, spec).Select(change => (spec, change))).ToList();
        return all.Count > 0 && CommandVersions.FindNodeBehind(state, FeatureVersions.MajorUpgrades) is { } behind
            ? throw Errors.Conflict(
                $"Nothing was changed: node {behind.Name} needs a newer pryvd before PostgreSQL can get another major version."
            )
            : all;
    }

    private static string NameOf(ComponentSpec spec, MajorChange change) =>
        change.Now is PartSpec ? $"{spec.Name}/{change.Now.Name}" : spec.Name;

    private static string DescribeUpgrade(ComponentSpec spec, MajorChange change, long? bytes)
    {
        var cost = bytes is { } size
            ? $"Its {Quantities.FormatApproximateSize(size)} need {Quantities.FormatApproximateSize(size + MajorVersions.WalBytes)} "
                + $"of free space, and it is down for about {Age.Format(FixedPauseMs + (1_000 * size / BytesPerSecond))}."
            : "Its size could not be measured. It needs as much free space again, and is down for about a minute per GiB.";
        var followers = change.Now is PartSpec { IsReplicated: true }
            ? " It has no follower until one has copied the result."
            : "";
        return $"{NameOf(spec, change)} is converted from PostgreSQL {change.From} to {change.To}. {cost}{followers} The old data is kept for a day.";
    }

    private static async Task<long?> MeasureAsync(
        ClusterSession session,
        ComponentSpec spec,
        MajorChange change,
        CancellationToken cancel
    )
    {
        var state = session.Store.Read().State;
        var member = state.Running.Components.GetValueOrDefault(spec.Name)?.Spec.MemberWith(change.Before.Name).Name ?? spec.Name;
        if (
            state.Running.Assignments.ServingOf(new InstanceId(member, 0)) is not { } instance
            || state.Nodes.Find(instance.Node) is not { IsRemoved: false, IsUnresponsive: false } node
        )
        {
            return null;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(MeasureTimeout);
        var source = new HomeSource(session, node, what => new StreamOpening { What = what, Replica = $"{instance.Instance}" });
        return (await source.CallAsync(new DataCall { MeasureDatabase = change.Before.Name }, limit.Token)).Reply?.Bytes;
    }
}
