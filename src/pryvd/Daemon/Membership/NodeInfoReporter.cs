using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;
using Node = Pryvd.Model.Node;

namespace Pryvd.Membership;

/// <summary>
/// Reports this node's address, version, datacenter and tags until the cluster state matches them. The address may change at any
/// time while the node runs.
/// </summary>
internal sealed class NodeInfoReporter(
    NodeHost host,
    ClusterSession session,
    LeaderCalls leader,
    Func<IEnumerable<NodeWarning>> machineWarnings,
    Func<bool> hasCollectedLogs,
    Func<IReadOnlyDictionary<string, string>?> pluginTags
)
{
    private const string Method = "/pryv.internal.v1.Peer/Report";
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ConditionRefreshInterval = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private long _conditionReportedAt;
    private long _countedAt = host.Clock.GetTimestamp();

    private readonly DuplicateNodeCheck _duplicateCheck = new(host, session);

    /// <summary>
    /// Registers the leader's handler. A node may report only about itself, and its name is taken from its certificate.
    /// </summary>
    public static void Register(LeaderCalls calls, NodeHost host) =>
        calls.Register<ReportNode, WriteReply>(Method, async (report, actor, _) =>
        {
            var session = host.RequireSession();
            if (session.Store.Read().State.Nodes.Find(new NodeId(report.NodeId))?.Name != actor.Node)
            {
                throw new RpcException(
                    new Status(
                        StatusCode.PermissionDenied,
                        $"Node {actor.Node} sent a report for node {report.NodeId}; a node may only report about itself."
                    )
                );
            }

            var envelope = RequestIds.Envelope("", actor, "report");
            envelope.ReportNode = report;
            var reply = await LeaderCalls.ProposeAsync(session, envelope);
            return new WriteReply { Index = reply.Index };
        });

    public PeriodicTask Periodic => new("this node's report to the cluster", PollInterval, _ => RunOnceAsync());

    private async Task RunOnceAsync()
    {
        await RefreshAddressAsync();
        if (host.Clock.GetElapsedTime(_countedAt) >= Hour)
        {
            _countedAt = host.Clock.GetTimestamp();
            session.Context.CountHour();
        }

        // Send no report until this node has verified that its disk was not restored from an old image. The check compares the
        // daemon's start count on disk with the count stored in the cluster. A report would overwrite the cluster's count.
        var trustChanged = session.Context.Trust.Changed;
        if (!session.Context.Trust.IsVerified)
        {
            await Task.WhenAny(trustChanged, session.Ended, Task.Delay(PollInterval, host.Clock));
        }

        if (await _duplicateCheck.IsOnlyCopyAsync() && session.Context.Trust.IsVerified)
        {
            await ReportIfChangedAsync();
        }
    }

    private async Task RefreshAddressAsync()
    {
        var before = host.Address;
        await session.RefreshAddressAsync();
        if (host.Address != before)
        {
            host.Logger.LogInformation("This node's address changed to {Address} (was {Before})", host.Address, before);
        }
    }

    private async Task ReportIfChangedAsync()
    {
        if (session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId)) is not { IsRemoved: false } node)
        {
            return;
        }

        var (tags, warnings, condition) = (TagsOf(node), CurrentWarnings(), ConditionOf(node));
        if (IsCurrent(node, tags) && node.Warnings.Equals(warnings) && node.Condition == condition)
        {
            return;
        }

        try
        {
            await leader.CallAsync<WriteReply>(
                Method,
                CreateReport(tags, warnings, condition),
                new Actor(session.NodeName, -1, 0),
                DateTime.UtcNow + RequestTimeout,
                CancellationToken.None
            );
        }
        catch (RpcException failure)
        {
            host.Logger.LogDebug("The cluster has not accepted this node's report yet: {Reason}", failure.Status.Detail);
        }
    }

    /// <summary>
    /// Returns the configured, plugin and internal tags. One internal tag counts the daemon's starts. Another marks a node
    /// that no longer collects logs but still stores some, so that log searches include the node.
    /// </summary>
    private TagSet TagsOf(Node node)
    {
        var tags = With(host.Tags, TagSet.From([KeyValuePair.Create(Architectures.Tag, Hosting.Processor.Architecture)]));
        tags = With(tags, LocalHardware.ReadTag());
        tags = With(tags, session.Reachability.TagsOf(node));
        tags = !node.Has(Duty.Logs) && hasCollectedLogs() ? With(tags, Duties.RetainedLogsTag) : tags;
        tags = With(
            tags,
            DiskCopies.StartCountTag(
                (session as MemberSession)?.LogIdentity.Member ?? MemberId.None,
                session.Context.Counters.Starts,
                session.Context.Counters.Hours
            )
        );

        // Until the plugins have run, their recorded tags stay, so that a restart of the daemon displaces no instance.
        return NodeTags.WithPlugins(tags, pluginTags() ?? node.ReportedTags.Items);
    }

    private NodeWarnings CurrentWarnings() =>
        NodeWarnings.From(
            host.CloneDetector.Address is { } clone
                ? machineWarnings().Append(new NodeWarning(NodeWarningKind.Cloned, clone))
                : machineWarnings()
        );

    private static TagSet With(TagSet tags, TagSet more) => tags.With(more) is var all && all.Validate() is null ? all : tags;

    private bool IsCurrent(Node node, TagSet tags) =>
        node.Address == host.Address
        && node.Version == LocalNodeInfo.Version
        && node.CommandVersion == CommandVersions.Known
        && node.Datacenter == host.Options.Datacenter
        && node.ReportedTags.Equals(tags);

    /// <summary>
    /// Returns the disk problem that the node should report, or null. The problem's
    /// text contains numbers that change constantly. To limit writes, the text is refreshed only occasionally, unless the kind of
    /// problem changes.
    /// </summary>
    private NodeCondition? ConditionOf(Node node)
    {
        var now = host.Condition;
        if (now?.Kind == node.Condition?.Kind && Stopwatch.GetElapsedTime(_conditionReportedAt) < ConditionRefreshInterval)
        {
            return node.Condition;
        }

        _conditionReportedAt = Stopwatch.GetTimestamp();
        return now;
    }

    private ReportNode CreateReport(TagSet tags, NodeWarnings warnings, NodeCondition? condition)
    {
        var report = new ReportNode
        {
            NodeId = session.NodeId,
            Address = host.Address,
            Datacenter = host.Options.Datacenter,
            Version = LocalNodeInfo.Version,
            CommandVersion = CommandVersions.Known,
            Trouble = condition?.Kind.Word() ?? "",
            TroubleText = condition?.Text ?? "",
        };
        report.Tags.Add(tags.Items.ToDictionary());
        report.Warnings.Add(
            warnings.Select(warning => new NodeWarningRecord
            {
                Kind = Model.Components.ComponentEnumNames.WordOf(warning.Kind),
                Subject = warning.Subject,
                ExpiresMs = warning.ExpiresMs,
                Detail = warning.Detail,
            })
        );
        return report;
    }
}
