using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Lists, deletes and restores the copies of instance data.</summary>
internal sealed class DataCopyService(
    NodeHost host,
    LeaderCalls leader,
    Writes writes,
    ClusterBackups backups,
    ArtifactService images
) : DataCopies.DataCopiesBase
{
    private const string RestoreMethod = "/pryv.v1.DataCopies/RestoreCopy";
    private const string CloneMethod = "/pryv.v1.DataCopies/CreateClone";
    private const string RestoreCause = "data restore";

    private readonly InstanceReassigner _rehoming = new(host, leader);

    private readonly Restores _restores = new(host, leader, writes, backups);

    private NamespaceCopies NamespaceCopies => new(host, writes, _restores);

    public void Register()
    {
        _restores.Register();
        NamespaceCopies.Register();
        writes.Register<RestoreCopyRequest>(
            RestoreMethod,
            RestoreCause,
            request => request.RequestId,
            (request, envelope) =>
            {
                var state = host.RequireSession().Store.Read().State;
                var job = Restores.CreateJob(
                    state,
                    new RestoreSource
                    {
                        Instance = request.Instance,
                        Id = request.Id,
                        NodeId = request.NodeId,
                    }
                );
                envelope.PutJob = JobRecords.ToProto(new JobChange(job, []));
                envelope.Cause = request.Cause.Length > 0 ? request.Cause : envelope.Cause;
            }
        );
        writes.Register<CreateCloneRequest>(
            CloneMethod,
            "component clone",
            request => request.RequestId,
            (request, envelope) =>
            {
                var parsed = CloneRequests.Parse(host.RequireSession().Store.Read().State, request);
                envelope.PutJob = JobRecords.ToProto(parsed.ToJob(isIsolated: !request.NoIsolation));
                envelope.Cause = parsed.Next is null ? envelope.Cause : "component apply --rehearse";
            }
        );
    }

    /// <summary>
    /// Lists the data copies on all nodes. Works without a leader, because the list is needed most when the cluster is damaged.
    /// </summary>
    public override async Task<ListCopiesReply> ListCopies(ListCopiesRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        var reply = await ListOnNodesAsync(session, request, context.CancellationToken);
        if (request.WithBackups && reply.Backups is not null)
        {
            (var stored, reply.BackupError) = await backups.TryListAsync(context);
            BackupMessages.AddTo(
                reply,
                request.Component,
                stored,
                session.Store.Read().State.Running,
                DateTimeOffset.FromUnixTimeMilliseconds(session.Time.NowMs)
            );
        }

        reply.IdleLogs.Clear();
        return reply;
    }

    public override Task<RestorePlan> PlanRestore(RestoreDataRequest request, ServerCallContext context) =>
        _restores.PlanAsync(request, context);

    public override Task<RestoreDataReply> Restore(RestoreDataRequest request, ServerCallContext context) =>
        _restores.StartAsync(request, context);

    public override Task<RestorePlan> PlanNamespaceCopy(NamespaceCopyRequest request, ServerCallContext context) =>
        NamespaceCopies.PlanAsync(request, context);

    public override Task<RestoreDataReply> CreateNamespaceCopy(NamespaceCopyRequest request, ServerCallContext context) =>
        NamespaceCopies.StartAsync(request, context);

    public override Task TakeFiles(
        TakeFilesRequest request,
        IServerStreamWriter<FilesChunk> responseStream,
        ServerCallContext context
    ) => new FileDownload(host.RequireSession(), backups, responseStream, context).RunAsync(request);

    public override Task<CompareFilesReply> CompareFiles(CompareFilesRequest request, ServerCallContext context) =>
        new LiveFileComparer(host).RunAsync(request, context);

    public static async Task<ListCopiesReply> ListOnNodesAsync(
        ClusterSession session,
        ListCopiesRequest request,
        CancellationToken cancel
    )
    {
        var list = await ClusterCopies.ListAsync(session, request.Component, request.Measure, cancel);
        var state = session.Store.Read().State;
        var byInstance = list.Copies.ToLookup(copy => copy.Instance?.First);
        var reply = new ListCopiesReply { Backups = BackupPolicy(state), IdleLogs = { list.IdleLogs.ToDictionary() } };
        foreach (var copy in list.Copies)
        {
            var info = CopyMessages.ToProto(copy);
            info.Node = session.NameOfNode(copy.Node.Value);
            info.Deletion = CopyCodes.Format(CopyPolicy.CheckDelete(state, copy, byInstance[copy.Instance?.First]));
            info.CanFailOver = CanFailOver(state, copy);
            reply.Copies.Add(info);
        }

        foreach (var replaced in state.Running.Assignments.All.Where(item => item.History.ReplacedMs > 0))
        {
            var name = $"{replaced.Instance.First}";
            reply.ReplacedMs[name] = Math.Max(reply.ReplacedMs.GetValueOrDefault(name), replaced.History.ReplacedMs);
        }

        reply.Unlisted.Add(
            list.Unlisted.Select(node => new UnlistedNodeInfo { Node = node.Name, Reason = CopyCodes.Format(node.Reason) })
        );
        return reply;
    }

    public override async Task<DeleteCopyReply> DeleteCopy(DeleteCopyRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        var found = await FindAsync(session, request.Id, context);
        var nodeName = session.NameOfNode(found.Node.Value);
        AuditLog.SetSubject(context, $"copy {found.Id}: homes/{found.DataFolder} on {nodeName}");

        var measured = await ClusterCopies.ListAsync(session, found.Component, measure: true, context.CancellationToken);
        var copy = Single(measured, request.Id);
        var state = session.Store.Read().State;
        LocalCopies.RequireDeletable(copy, CopyPolicy.CheckDelete(state, copy, measured.Copies), request.AcceptLoss);
        if (copy.Node.Value == session.NodeId)
        {
            await LocalCopies.DeleteAsync(session, copy.Id, context);
            return new DeleteCopyReply();
        }

        var node = state.Nodes.Find(copy.Node) ?? throw LocalCopies.NotFound(request.Id);
        return await session
            .Channels.Client(node.Id.Value, node.Address)
            .DeleteCopyAsync(request, deadline: context.Deadline, cancellationToken: context.CancellationToken);
    }

    public override Task<LostFilesReply> FindLostFiles(LostFilesRequest request, ServerCallContext context)
    {
        AuditLog.SetSubject(context, Clip.To(request.Instance, Names.MaxName));
        return new LostFileRecovery(host.RequireSession(), context.CancellationToken).RunAsync(request);
    }

    public override async Task<WriteReply> RestoreCopy(RestoreCopyRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        var copy = await FindAsync(session, request.Id, context);
        var state = session.Store.Read().State;
        if (CopyPolicy.IsLive(state, copy))
        {
            throw Errors.Conflict($"Copy {copy.Id} is already the live data of {copy.Instance}.");
        }

        if (!CopyPolicy.IsGood(copy))
        {
            throw Errors.Conflict($"Copy {copy.Id} cannot be restored: it is incomplete, or has no marker file of this project.");
        }

        var instance = Restores.TargetOf(state, copy.Instance!.Value.First).Instance;
        if (
            !request.WithoutMovedUsers
            && copy.TimeMs > 0
            && session.Store.Users.MovedInSince(instance.First, copy.TimeMs) is { Count: > 0 } moved
        )
        {
            throw Errors.Conflict(
                $"Nothing was restored. {MovedUsers.Describe(instance.First, moved)} {MovedUsers.Flag} restores without them."
            );
        }

        var cause = request.Cause.Length > 0 ? request.Cause : RestoreCause;
        await _rehoming.EnsureAsync(instance, to: "", cause, mayLeave: false, context);
        request.Instance = instance.First.ToString();
        request.NodeId = copy.Node.Value;
        return await writes.SendAsync<WriteReply>(request, $"instance/{instance} from copy {copy.Id}", context);
    }

    public override async Task<PlanCloneReply> PlanClone(CreateCloneRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        await Reads.ConfirmAsync(session, context);
        return CloneRequests.Plan(session.Store.Read().State, request);
    }

    public override Task<WriteReply> CreateClone(CreateCloneRequest request, ServerCallContext context)
    {
        var parsed = CloneRequests.Parse(host.RequireSession().Store.Read().State, request);
        if (parsed.Next is { } next)
        {
            DeployLimits.Require(Caller.GrantOf(context), host.RequireStore().Read().State, [next]);
            images.RequireTrustedImages([next], context);
        }

        return writes.SendAsync<WriteReply>(request, $"component/{parsed.Name} from component/{parsed.Current.Name}", context);
    }

    private static BackupPolicyInfo? BackupPolicy(ClusterState state)
    {
        var settings = BackupSettings.From(state.Vars);
        if (settings.To.Length == 0 || state.Cluster is null)
        {
            return null;
        }

        var subjects = BackupSubjects.Create(BackupJob.Scheduled(state), BackupJob.Unscheduled(state));
        return new BackupPolicyInfo
        {
            Cluster = BackupLocations.NameOf(state.Cluster),
            Keep = settings.Keep,
            Schedule = settings.Schedule,
            Scheduled = { subjects.Scheduled },
            Unscheduled = { subjects.Unscheduled },
        };
    }

    private static async Task<DataCopy> FindAsync(ClusterSession session, string id, ServerCallContext context)
    {
        InstanceNode.RequireOperator(session);
        await Reads.ConfirmAsync(session, context);
        return Single(await ClusterCopies.ListAsync(session, "", measure: false, context.CancellationToken), id);
    }

    private static DataCopy Single(CopyList list, string id) =>
        list.Copies.Where(copy => copy.Id == id).ToList() switch
        {
            [] => throw LocalCopies.NotFound(id),
            [var copy] => copy,
            _ => throw Errors.Conflict($"Several copies have the id {id}, so nothing was changed."),
        };

    private static bool CanFailOver(ClusterState state, DataCopy copy)
    {
        if (
            copy is not { Role: CopyRole.Standby, Instance: { } instance }
            || state.Running.Assignments.Find(instance) is not { } assignment
        )
        {
            return false;
        }

        var isLost =
            state.Nodes.Find(assignment.Node) is not { IsRemoved: false, State: not NodeState.Dead }
            || LostHome.IsLost(state, assignment);
        return isLost && assignment.Standby == copy.Node;
    }
}
