using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Api;

/// <summary>Starts the jobs that make backups and bring them back (S5).</summary>
internal sealed class BackupService(NodeHost host, LeaderCalls leader, Writes writes) : Backups.BackupsBase
{
    private const string CreateMethod = "/pryv.v1.Backups/CreateBackup";

    private const string RestoreMethod = "/pryv.v1.Backups/RestoreBackup";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan OpeningPatience = TimeSpan.FromSeconds(30);

    private readonly Rehoming _rehoming = new(host, leader);

    public void Register()
    {
        writes.Register<CreateBackupRequest>(CreateMethod, "backup create", request => request.RequestId, (request, envelope) =>
        {
            var state = host.RequireSession().Store.Read().State;
            BackupRequest.RequirePlace(state);
            envelope.PutJob = JobRecords.Of(new JobChange(BackupJob.Of(state, BackupRequest.Of(state, host.RequireStore().Users.At, request)), []));
            envelope.Cause = request.Cause.Length > 0 ? request.Cause : envelope.Cause;
        });
        writes.Register<RestoreBackupRequest>(RestoreMethod, "backup restore", request => request.RequestId, (request, envelope) =>
        {
            envelope.PutJob = JobRecords.Of(new JobChange(Restoring(host.RequireSession().Store.Read().State, request), []));
            envelope.Cause = request.Cause.Length > 0 ? request.Cause : envelope.Cause;
        });
    }

    public override async Task<WriteReply> RestoreBackup(RestoreBackupRequest request, ServerCallContext context)
    {
        // Somebody may have taken a node out a moment ago, by way of another one.
        await Reads.ConfirmAsync(host.RequireSession(), context).ConfigureAwait(false);
        var state = host.RequireSession().Store.Read().State;
        _ = Restoring(state, request);
        if (request.User.Length == 0 && BackupJob.HeldBy(state, Requested.Instance(request.Instance)) is { } held)
        {
            await RequireNodeAsync(state, held, request, context).ConfigureAwait(false);
        }

        return await writes.SendAsync<WriteReply>(request, request.User.Length > 0 ? $"user/{request.Component}: {Clip.To(request.User, Names.MaxName)}" : $"instance/{request.Instance}{(request.To.Length > 0 ? $" to {Clip.To(request.To, Names.MaxName)}" : "")}{(request.MayLeave ? ", also out of its place" : "")}", context).ConfigureAwait(false);
    }

    /// <summary>A backup is fetched to the node that has the instance, so there has to be one.</summary>
    private async Task RequireNodeAsync(ClusterState state, Assignment held, RestoreBackupRequest request, ServerCallContext context)
    {
        if (!request.OnlyVerify)
        {
            await _rehoming.EnsureAsync(held.Instance, request.To, request.Cause.Length > 0 ? request.Cause : "backup restore", request.MayLeave, context).ConfigureAwait(false);
        }
        else if (LostHome.IsHomeGone(state, held))
        {
            throw Errors.Conflict($"{held.Instance} has no node to try the backup on: {LostHome.Why(state, held)}.");
        }
    }

    public override Task<WriteReply> CreateBackup(CreateBackupRequest request, ServerCallContext context)
    {
        BackupRequest.RequirePlace(host.RequireSession().Store.Read().State);
        return writes.SendAsync<WriteReply>(request, $"backup/{(request.Subjects.Count + request.Users.Count == 0 ? "all" : string.Join(' ', request.Subjects.Concat(request.Users)))}", context);
    }

    public override Task<TakeBackupReply> TakeBackup(TakeBackupRequest request, ServerCallContext context)
    {
        AuditLog.SetSubject(context, $"backup {Clip.To(request.Copy, 8)} of {request.Subject} to {request.Folder}");
        return Task.FromResult(new TakeBackupReply());
    }

    public override async Task<FindPlaceReply> FindPlace(FindPlaceRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        InstanceNode.RequireOperator(session);
        var nodes = session.Store.Read().State.Nodes.Living.Where(node => node.Has(Duty.Worker)).ToList();
        var reply = new FindPlaceReply();
        foreach (var one in await Task.WhenAll(nodes.Select(node => FindOnAsync(session, node, request, context))).ConfigureAwait(false))
        {
            reply.MergeFrom(one);
        }

        return reply;
    }

    /// <summary>What this node says of itself.</summary>
    public static async Task<FindPlaceReply> FindHereAsync(NodeHost host, FindPlaceRequest request, CancellationToken cancel)
    {
        var self = host.RequireSession().NodeName;
        return Places.NodeOf(request.Folder) is null
            ? SharedFolder.MarkOf(request.Folder) == request.Mark ? new FindPlaceReply() : new FindPlaceReply { Missing = { self } }
            : await host.Workloads.CheckBackupRepositoryAsync(cancel).ConfigureAwait(false) is { Length: > 0 } problem ? new FindPlaceReply { Problems = { [self] = problem } } : new FindPlaceReply();
    }

    private async Task<FindPlaceReply> FindOnAsync(ClusterSession session, Model.Node node, FindPlaceRequest request, ServerCallContext context)
    {
        var isOpened = Places.NodeOf(request.Folder) is not null;
        try
        {
            return node.Id.Value == session.NodeId
                ? await FindHereAsync(host, request, context.CancellationToken).ConfigureAwait(false)
                : isOpened && node.CommandVersion < CommandVersions.Fourth ? new FindPlaceReply { Unknown = { node.Name } }
                : await session.Channels.Client(node.Id.Value, node.Address).FindPlaceAsync(request, deadline: DateTime.UtcNow + (isOpened ? OpeningPatience : Patience), cancellationToken: context.CancellationToken).ResponseAsync.ConfigureAwait(false);
        }
        catch (RpcException)
        {
            return new FindPlaceReply { Unknown = { node.Name } };
        }
    }

    /// <summary>The job, from what is known now.</summary>
    private Job Restoring(ClusterState state, RestoreBackupRequest request)
    {
        if (request is { Copy: RestoreJob.Kept, OnlyVerify: false, User.Length: 0 })
        {
            return RestoreJob.Of(Restorable(state, request), request.Copy, isTest: false);
        }

        BackupRequest.RequirePlace(state);
        if (!Names.IsHex(request.Copy, 8, 64))
        {
            throw Errors.Invalid($"'{Clip.To(request.Copy, 80)}' is no backup; 'pryvd backup list' shows them.");
        }

        return request.User.Length > 0 ? UserRestoreRequest.Of(state, host.RequireStore().Users, request) : RestoreJob.Of(Restorable(state, request), request.Copy, request.OnlyVerify);
    }

    /// <returns>All copies, the one that takes writes first.</returns>
    private static IEnumerable<InstanceId> Restorable(ClusterState state, RestoreBackupRequest request) =>
        !InstanceId.TryParse(request.Instance, out var instance) || BackupJob.HeldBy(state, instance) is not { } held ? throw Errors.NotFound($"There is no instance {Clip.To(request.Instance, Names.MaxName)} with a node; 'pryvd component list' shows those that there are.")
            : !held.Spec.KeepsData ? throw Errors.Invalid($"{instance} keeps no data: its component has 'home: anywhere'.")
            : request.OnlyVerify ? [held.Instance]
            : Yielding.Others(state, held).Prepend(held.Instance);
}
