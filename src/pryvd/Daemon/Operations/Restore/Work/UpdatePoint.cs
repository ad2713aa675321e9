using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Agent.Upgrades;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Projects;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Takes the restore point of an update on the instance's node, while the changed services are down. It is a point of the standby's
/// history, or else the last pass of the snapshot that the deploy has prepared.
/// </summary>
internal sealed class UpdatePoint(AgentContext context, Assignment assignment) : IUpdatePoint
{
    /// <summary>A standby that is in sync needs less than a second.</summary>
    private static readonly TimeSpan HistoryTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns the copy on this node that a restore point stands for, or null.</summary>
    public static DataCopy? Find(AgentContext context, InstanceId instance, long timeMs) =>
        CopyCatalog
            .Create(context.Session)
            .Scan()
            .FirstOrDefault(copy =>
                copy.Instance == instance && CopyPolicy.IsRestorePoint(copy, timeMs) && CopyPolicy.IsGood(copy) && !copy.IsDamaged
            );

    /// <summary>A point counts only for writes after its time, so this waits until that has certainly passed on the leader.</summary>
    /// <returns>The time.</returns>
    public static async Task<long> AwaitPastAsync(AgentContext context, long timeMs, CancellationToken cancel)
    {
        while ((context.Session.Leads ? context.Session.Time.NowMs : context.Session.Time.MinNowMs) <= timeMs)
        {
            // The reply has the leader's time. Visitors would otherwise wait for the next regular report.
            context.RequestReport();
            await Task.Delay(PollInterval, context.Session.Clock, cancel);
        }

        return timeMs;
    }

    public static DataReply AnswerFind(StreamRequest request, long timeMs) =>
        Find(request.Context, RequestParser.ParseInstance(request.Opening.Replica), timeMs) is null
            ? throw Errors.NotFound("it was deleted")
            : new DataReply();

    public async Task<RestorePoint> TakeAsync(ComponentVersion proven, CancellationToken cancel)
    {
        if (!DataSet.HasFiles(proven.Spec))
        {
            // The archive of a database that runs apart needs only the time.
            return new RestorePoint(
                proven.Version,
                context.Self.Node,
                await AwaitPastAsync(context, context.Session.Time.MaxNowMs, cancel)
            );
        }

        if (
            RestorePoints.HistoryNodeOf(context.Session.Store.Read().State, assignment) is { } standby
            && await CallAsync(standby, new DataCall { KeepHistoryPoint = new() }, cancel) is { TimeMs: > 0 } reply
        )
        {
            return new RestorePoint(proven.Version, standby, reply.TimeMs);
        }

        var timeMs = await new DeploySnapshot(context, assignment).AdvanceAsync(proven.TimeMs, cancel);
        return new RestorePoint(proven.Version, context.Self.Node, timeMs);
    }

    public async Task<string?> FindLossAsync(RestorePoint point, CancellationToken cancel)
    {
        var exists =
            point.Node == context.Self.Node
                ? Find(context, assignment.Instance, point.TimeMs) is not null
                : await CallAsync(point.Node, new DataCall { FindRestorePointMs = point.TimeMs }, cancel) is not null;
        return exists ? null : "its restore point was deleted, or is on a node that does not answer";
    }

    /// <returns>Null if the node has refused, or has not answered in time.</returns>
    private async Task<DataReply?> CallAsync(NodeId id, DataCall call, CancellationToken cancel)
    {
        if (context.Session.Store.Read().State.Nodes.Find(id) is not { IsRemoved: false } node)
        {
            return null;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(HistoryTimeout);
        var source = new HomeSource(context.Session, node, what => new StreamOpening
        {
            What = what,
            Replica = $"{assignment.Instance}",
        });
        var result = await source.CallAsync(call, limit.Token);
        cancel.ThrowIfCancellationRequested();
        return result.Exit is { } exit ? exit.Reply ?? new DataReply() : null;
    }
}
