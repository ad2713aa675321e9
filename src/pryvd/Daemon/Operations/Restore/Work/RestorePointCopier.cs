using Pryv.Internal.V1;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Copies the files of an instance just before a deploy: into its history, or else into a backup if they belong to an archived
/// database.
/// </summary>
internal sealed class RestorePointCopier(AgentContext context, InstanceId instance, CancellationToken cancel)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>Returns the nodes that may have something to copy.</summary>
    public static IEnumerable<NodeId> NodesOf(ClusterState state, Assignment assignment) =>
        new[] { assignment.Standby, BackupNodeOf(state, assignment) }.OfType<NodeId>().Distinct();

    /// <returns>The time of the call, up to which the standby now has all writes.</returns>
    public async Task<long> SyncAsync()
    {
        var sinceMs = context.Session.Time.MaxNowMs;
        await UpdatePoint.AwaitPastAsync(context, sinceMs, cancel);
        context.Standbys.RequestRounds(instance, rounds: 1);
        await UntilAsync(() => context.Standbys.Find(instance)?.SnapshotTimeMs >= sinceMs);
        return sinceMs;
    }

    public static NodeId? BackupNodeOf(ClusterState state, Assignment assignment) =>
        FrequentBackupSchedule.HasArchivedDatabase(state, assignment.Instance.Component)
            ? FrequentBackupSchedule.NodeOf(state, assignment)
            : null;

    /// <param name="needsHistory">Whether the caller cannot wait for a backup instead.</param>
    public static async Task<DataReply> AnswerAsync(StreamRequest request, bool needsHistory, CancellationToken cancel)
    {
        var assignment = request.State.Running.Assignments.Find(RequestParser.ParseInstance(request.Opening.Replica))
            ?? throw Errors.NotFound("the project no longer exists");
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(Timeout);
        var copier = new RestorePointCopier(request.Context, assignment.Instance, limit.Token);
        var timeMs = await copier.TryKeepPointAsync(request.State, assignment);
        if (timeMs is null && !needsHistory)
        {
            await copier.BackUpAsync(request.State, assignment);
        }

        return new DataReply { TimeMs = timeMs ?? 0 };
    }

    /// <returns>The latest possible time of the point, or null if this node has no history.</returns>
    private async Task<long?> TryKeepPointAsync(ClusterState state, Assignment assignment)
    {
        var standbys = context.StandbyManager;
        var isFilled =
            assignment.History.Sync.InSync
            || (Standbys.IsCopy(assignment.Spec) && context.Standbys.Find(instance) is { IsComplete: true });
        if (
            assignment.Standby != context.Self.Node
            || CopyPolicy.HistoryMs(state) == 0
            || !(standbys.HasHistory(instance) || isFilled)
        )
        {
            return null;
        }

        var snapshot = await standbys.KeepPointAsync(instance, await SyncAsync(), cancel)
            ?? throw Errors.Conflict("no snapshot could be taken; check the free space there");
        return await UpdatePoint.AwaitPastAsync(context, Math.Max(snapshot.TimeMs, snapshot.LatestTimeMs), cancel);
    }

    private async Task BackUpAsync(ClusterState state, Assignment assignment)
    {
        if (BackupNodeOf(state, assignment) == context.Self.Node)
        {
            // The database is replayed to the time of the backup, which is rounded down to a second.
            await Task.Delay(TimeSpan.FromSeconds(1), context.Session.Clock, cancel);
            var sinceMs = assignment.Standby == context.Self.Node ? await SyncAsync() : context.Session.Time.NowMs;
            context.Backups.Request(instance, sinceMs);
            await UntilAsync(() => !context.Backups.IsRequested(instance));
        }
        else if (
            BackupNodeOf(state, assignment) is null
            && Standbys.IsContinuous(assignment.Spec)
            && CopyPolicy.HistoryMs(state) > 0
        )
        {
            throw Errors.Conflict("the standby has no history");
        }
    }

    private async Task UntilAsync(Func<bool> condition)
    {
        while (!condition())
        {
            await Task.Delay(PollInterval, context.Session.Clock, cancel);
        }
    }
}
