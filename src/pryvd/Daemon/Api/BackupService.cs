using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Api;

/// <summary>Lists and deletes backups, and starts the jobs that create and restore them.</summary>
internal sealed class BackupService(NodeHost host, LeaderCalls leader, Writes writes, ClusterBackups backups)
    : Backups.BackupsBase
{
    public const string CreateMethod = "/pryv.v1.Backups/CreateBackup";

    private const string RestoreMethod = "/pryv.v1.Backups/RestoreBackup";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RepositoryOpenTimeout = TimeSpan.FromSeconds(30);

    private readonly InstanceReassigner _rehoming = new(host, leader);

    public void Register()
    {
        writes.Register<CreateBackupRequest>(
            CreateMethod,
            "backup create",
            request => request.RequestId,
            (request, envelope) =>
            {
                var state = host.RequireSession().Store.Read().State;
                BackupRequest.RequireRepository(state);
                envelope.PutJob = JobRecords.ToProto(
                    new JobChange(
                        BackupJob.Create(state, BackupRequest.Resolve(state, host.RequireStore().Users.Get, request)),
                        []
                    )
                );
                envelope.Cause = request.Cause.Length > 0 ? request.Cause : envelope.Cause;
            }
        );
        writes.Register<Pryv.Internal.V1.CorrectBackups>(
            RepositoryCheck.CorrectMethod,
            "a check of the backup repository",
            _ => "",
            (request, envelope) => envelope.CorrectBackups = request
        );
        writes.Register<RestoreBackupRequest>(
            RestoreMethod,
            "backup restore",
            request => request.RequestId,
            (request, envelope) =>
            {
                envelope.PutJob = JobRecords.ToProto(
                    new JobChange(CreateRestoreJob(host.RequireSession().Store.Read().State, request), [])
                );
                envelope.Cause = request.Cause.Length > 0 ? request.Cause : envelope.Cause;
            }
        );
    }

    public override async Task<WriteReply> RestoreBackup(RestoreBackupRequest request, ServerCallContext context)
    {
        // Waits for the latest cluster state, because a node may have just been removed by a request that another node handled.
        await Reads.ConfirmAsync(host.RequireSession(), context);
        var state = host.RequireSession().Store.Read().State;
        _ = CreateRestoreJob(state, request);
        if (
            request.User.Length == 0
            && BackupJob.SourceAssignment(state, RequestParser.ParseInstance(request.Instance)) is { } assignment
        )
        {
            await RequireNodeAsync(state, assignment, request, context);
        }

        var target = request.To.Length > 0 ? $" to {Clip.To(request.To, Names.MaxName)}" : "";
        var mayLeave = request.MayLeave ? ", ignoring 'stays_in'" : "";
        return await writes.SendAsync<WriteReply>(
            request,
            request.User.Length > 0
                ? $"user/{request.Component}: {Clip.To(request.User, Names.MaxName)}"
                : $"instance/{request.Instance}{target}{mayLeave}",
            context
        );
    }

    /// <summary>Ensures that the instance is assigned to a node, because the backup is restored on that node.</summary>
    private async Task RequireNodeAsync(
        ClusterState state,
        Assignment assignment,
        RestoreBackupRequest request,
        ServerCallContext context
    )
    {
        if (!request.OnlyVerify)
        {
            await _rehoming.EnsureAsync(
                assignment.Instance,
                request.To,
                request.Cause.Length > 0 ? request.Cause : "backup restore",
                request.MayLeave,
                context
            );
        }
        else if (LostHome.IsHomeNodeRemoved(state, assignment))
        {
            throw Errors.Conflict(
                $"{assignment.DisplayName} has no node on which to verify the backup: {LostHome.Explain(state, assignment)}."
            );
        }
    }

    public override Task<WriteReply> CreateBackup(CreateBackupRequest request, ServerCallContext context)
    {
        BackupRequest.RequireRepository(host.RequireSession().Store.Read().State);
        return writes.SendAsync<WriteReply>(
            request,
            $"backup/{(request.Subjects.Count + request.Users.Count == 0 ? "all" : string.Join(' ', request.Subjects.Concat(request.Users)))}",
            context
        );
    }

    public override async Task<ListBackupsReply> ListBackups(ListBackupsRequest request, ServerCallContext context)
    {
        await Reads.ConfirmPromptlyAsync(host.RequireSession(), context);
        var stored = await backups.ListAsync(context);
        return new ListBackupsReply
        {
            Backups = { stored.Where(backup => backup.IsSelectedBy(request.Subject)).Select(BackupMessages.ToProto) },
            Cluster = BackupLocations.NameOf(host.RequireStore().Read().State.Cluster!),
        };
    }

    public override async Task<DeleteBackupsReply> DeleteBackups(DeleteBackupsRequest request, ServerCallContext context)
    {
        if (request.Ids.Count == 0 || !request.Ids.All(id => Names.IsHex(id, 8, 64)))
        {
            throw Errors.Invalid("Specify each backup by at least eight digits of its id; 'pryvd backup list' shows them.");
        }

        var session = host.RequireSession();
        BackupRequest.RequireWritable(session.Store.Read().State);
        await Reads.ConfirmPromptlyAsync(session, context);
        if (BackupSettings.From(session.Store.Read().State.Vars).IsAppendOnly)
        {
            throw Errors.Conflict(
                "The repository is append-only, so the cluster cannot delete backups. Run 'pryvd backup forget' with --place "
                    + "on the backup server."
            );
        }

        var stored = await backups.ListAsync(context);
        var deleted = request.Ids.Select(id => FindBackup(stored, id)).Distinct().ToList();
        var subjects = deleted.GroupBy(backup => backup.Subject, backup => backup.ShortId).ToList();
        AuditLog.SetSubject(
            context,
            $"backups of {string.Join(", ", subjects.Select(ids => $"{ids.Key} ({ids.Count()})"))}: "
                + string.Join(' ', subjects.SelectMany(ids => ids))
        );

        var onNodes = await DataCopyService.ListOnNodesAsync(session, new ListCopiesRequest(), context.CancellationToken);
        var running = session.Store.Read().State.Running;
        bool IsPurged(string name) => running.Deleted.GetValueOrDefault(name) is { DataRetention: DataRetention.Purged };
        if (!request.AcceptLoss && BackupDeletion.FindLoss(deleted, stored, onNodes, IsPurged, session.Time.NowMs) is { } loss)
        {
            throw new RpcException(new Status(StatusCode.Aborted, loss));
        }

        await new RepositoryCheck(session, leader).ForgetAsync(stored.Except(deleted), context.CancellationToken);
        await backups.DeleteAsync(deleted, context);
        return new DeleteBackupsReply { Deleted = { deleted.Select(BackupMessages.ToProto) } };
    }

    private static StoredBackup FindBackup(IEnumerable<StoredBackup> stored, string id) =>
        stored.Where(backup => backup.Id.StartsWith(id, StringComparison.Ordinal)).ToList() switch
        {
            [var backup] => backup,
            [] => throw Errors.NotFound($"There is no backup {id}, so nothing was deleted; 'pryvd backup list' shows them."),
            _ => throw Errors.Invalid($"Several backups match {id}, so nothing was deleted. Specify the full id."),
        };

    public override Task<TakeBackupReply> TakeBackup(TakeBackupRequest request, ServerCallContext context)
    {
        AuditLog.SetSubject(context, $"backup {Clip.To(request.Copy, 8)} of {request.Subject} to {request.Folder}");
        return Task.FromResult(new TakeBackupReply());
    }

    public override async Task<FindPlaceReply> FindPlace(FindPlaceRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        InstanceNode.RequireOperator(session);

        // The node with the folder comes last, so that its reasons replace those of the other nodes.
        var nodes = Workers(session).OrderBy(node => node.Name == BackupLocations.NodeOf(request.Folder));
        var reply = new FindPlaceReply();
        foreach (var one in await Task.WhenAll(nodes.Select(node => FindOnAsync(session, node, request, context))))
        {
            reply.MergeFrom(one);
        }

        return reply;
    }

    /// <summary>Checks this node's access to the backup repository.</summary>
    public static async Task<FindPlaceReply> FindHereAsync(NodeHost host, FindPlaceRequest request, CancellationToken cancel)
    {
        var self = host.RequireSession().NodeName;
        if (!BackupLocations.IsProbed(request.Folder))
        {
            return SharedFolder.FingerprintOf(request.Folder) == request.Mark
                ? new FindPlaceReply()
                : new FindPlaceReply { Missing = { self } };
        }

        var reply = new FindPlaceReply();
        if (await host.Workloads.CheckBackupRepositoryAsync(cancel) is { Length: > 0 } error)
        {
            reply.Problems[self] = error;
        }

        // The other nodes may not learn this reason, because restic can exit before it prints the error of its SFTP command.
        if (BackupLocations.NodeOf(request.Folder) == self && SftpServer.Path is null)
        {
            foreach (var other in Workers(host.RequireSession()).Where(node => node.Name != self))
            {
                reply.Problems[other.Name] = SftpServer.MissingMessage(self);
            }
        }

        return reply;
    }

    private static IEnumerable<Model.Node> Workers(ClusterSession session) =>
        session.Store.Read().State.Nodes.Active.Where(node => node.Has(Duty.Worker));

    private async Task<FindPlaceReply> FindOnAsync(
        ClusterSession session,
        Model.Node node,
        FindPlaceRequest request,
        ServerCallContext context
    )
    {
        var opensRepository = BackupLocations.IsProbed(request.Folder);
        try
        {
            if (node.Id.Value == session.NodeId)
            {
                return await FindHereAsync(host, request, context.CancellationToken);
            }

            return await session
                .Channels.Client(node.Id.Value, node.Address)
                .FindPlaceAsync(
                    request,
                    deadline: DateTime.UtcNow + (opensRepository ? RepositoryOpenTimeout : Timeout),
                    cancellationToken: context.CancellationToken
                )
                .ResponseAsync;
        }
        catch (RpcException)
        {
            return new FindPlaceReply { Unknown = { node.Name } };
        }
    }

    /// <summary>Validates the request and builds the restore job from the given state.</summary>
    private Job CreateRestoreJob(ClusterState state, RestoreBackupRequest request)
    {
        if (request is { Copy: DataSource.PreUpdateId, OnlyVerify: false, User.Length: 0 })
        {
            return RestoreJob.Create(InstancesToRestore(state, request), new PreUpdateSource(), isTest: false);
        }

        BackupRequest.RequireRepository(state);
        if (!Names.IsHex(RecoveryPoint.Parse(request.Copy).Backup, 8, 64))
        {
            throw Errors.Invalid($"'{Clip.To(request.Copy, 80)}' is not a backup id; 'pryvd backup list' shows them.");
        }

        return request.User.Length > 0
            ? UserRestoreRequest.CreateJob(state, host.RequireStore().Users, request)
            : RestoreJob.Create(InstancesToRestore(state, request), new BackupSource(request.Copy), request.OnlyVerify);
    }

    /// <returns>All replicas of the instance, the primary first.</returns>
    private static IEnumerable<InstanceId> InstancesToRestore(ClusterState state, RestoreBackupRequest request)
    {
        if (
            !InstanceId.TryParse(request.Instance, out var instance)
            || BackupJob.SourceAssignment(state, instance) is not { } assignment
        )
        {
            throw Errors.NotFound(
                $"There is no instance {Clip.To(request.Instance, Names.MaxName)} on any node; 'pryvd ps' "
                    + "shows the existing ones."
            );
        }

        if (!assignment.Spec.KeepsData)
        {
            throw Errors.Invalid($"{state.NameOf(instance)} stores no data: its file has 'home: anywhere'.");
        }

        return request.OnlyVerify
            ? [assignment.Instance]
            : AutomaticSwitchovers.OtherReplicas(state, assignment).Prepend(assignment.Instance);
    }
}
