using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Rpc;
using Actor = Pryvd.Model.Actor;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Api;

/// <summary>Plans the restore of several instances, and starts all of their jobs with one command.</summary>
internal sealed class Restores(NodeHost host, LeaderCalls leader, Writes writes, ClusterBackups backups)
{
    private const string Method = "/pryv.v1.DataCopies/Restore";

    private readonly InstanceReassigner _rehoming = new(host, leader);

    private ClusterState State => host.RequireStore().Read().State;

    public void Register() =>
        writes.Register<RestoreDataRequest>(
            Method,
            "restore",
            request => request.RequestId,
            (request, envelope) =>
            {
                var jobs = request.Sources.Select(source => JobRecords.ToProto(new JobChange(CreateJob(State, source), [])).Job);
                envelope.StartJobs = new StartJobs { Jobs = { jobs } };
                envelope.Cause = CauseOf(request);
            }
        );

    public async Task<RestorePlan> PlanAsync(RestoreDataRequest request, ServerCallContext context)
    {
        if (request.Lost == (request.Target.Length > 0))
        {
            throw Errors.Invalid("Specify either a component or an instance as 'target', or set 'lost'.");
        }

        if (request.AtMs < 0 || request.AtMs > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
        {
            throw Errors.Invalid($"{request.AtMs} is not a time in milliseconds since 1970.");
        }

        var session = host.RequireSession();
        await Reads.ConfirmPromptlyAsync(session, context);
        request = new RestoreDataRequest(request) { Target = Targets.ForRestore(State.Running, request.Target) };
        var name = request.Target.Split('/')[0];
        var onNodes = await DataCopyService.ListOnNodesAsync(
            session,
            new ListCopiesRequest { Component = name },
            context.CancellationToken
        );
        IReadOnlyList<StoredBackup> stored = [];
        if (request.OnlyBackups)
        {
            stored = await backups.ListAsync(context);
        }
        else if (onNodes.Backups is not null)
        {
            (stored, onNodes.BackupError) = await backups.TryListAsync(context);
        }

        var reports = new RestartCounts(host, leader);
        var reported = await reports.ReadAsync(new ReadInfo(), context);
        var state = State;
        // An administrator gets a backup of the name's previous owner only by its id.
        stored = [.. stored.Where(backup => request.Copy.Length > 0 || !ClusterBackups.IsFromBeforePurge(state, backup))];
        var components = state
            .Running.Components.Values.Where(item => request.Lost ? item.Spec.Kind == MemberKind.Main : item.Name == name)
            .Select(item => reports.Add(state, ComponentMessages.ToProto(state, item), reported));
        var plan = new RestorePlanner(request, onNodes, stored, session.Time.NowMs)
        {
            Running = state.Running,
            RestoredFrom = instance => RestoreJob.RestoredFrom(state, instance),
            MovedInSince = session.Store.Users.MovedInSince,
        }.Plan(components);
        await new NewerUserReplicas(session, leader).WarnAsync(request, plan, context.CancellationToken);
        return plan;
    }

    public async Task<RestoreDataReply> StartAsync(RestoreDataRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        var actor = Caller.Identify(context, session.NodeName);
        InstanceNode.RequireOperator(session);
        await Reads.ConfirmAsync(session, context);
        var reply = new RestoreDataReply();
        var sources = request.Sources.Count > 0 ? [.. request.Sources] : await ChooseAsync(request, reply, context);
        var target = request.To.Length > 0 ? $" to {request.To}" : "";
        var mayLeave = request.MayLeave ? ", ignoring 'stays_in'" : "";
        AuditLog.SetSubject(
            context,
            string.Join(", ", sources.Select(source => $"instance/{source.Instance} from {source.Id}")) + target + mayLeave
        );
        await ValidateAsync(sources, context.CancellationToken);
        var replicas = new NewerUserReplicas(session, leader);
        var mayTakeOver =
            NewerUserReplicas.ArePreferred(request) && sources.Exists(source => replicas.UsersOf(source.Instance).Count > 0);
        var planned = mayTakeOver ? await PlanAsync(request, context) : new RestorePlan();

        // The cluster changes from here on, so the request is completed even if the caller disconnects.
        foreach (var source in sources)
        {
            try
            {
                if (planned.Copies.FirstOrDefault(item => item.Instance == source.Instance) is { } copy)
                {
                    await replicas.TakeOverAsync(copy, CauseOf(request), actor);
                }

                await PrepareAsync(request, source, actor, prepared: reply.Sources.Count);
                reply.Sources.Add(source);
            }
            catch (RpcException failure)
                when (request.Lost && failure.StatusCode is StatusCode.FailedPrecondition or StatusCode.NotFound)
            {
                reply.Obstacles.Add(
                    RestorePlanner.Notice(RestoreCodes.NotStarted, source.Instance, $"{source.Instance}: {failure.Status.Detail}")
                );
            }
        }

        if (reply.Sources.Count > 0)
        {
            var start = new RestoreDataRequest
            {
                RequestId = request.RequestId,
                Cause = CauseOf(request),
                Sources = { reply.Sources },
            };
            var started = await leader.CallAsync<WriteReply>(Method, start, actor, DateTime.MaxValue, CancellationToken.None);
            reply.Index = started.Index;
            reply.Jobs.Add(started.Versions);
        }

        return reply;
    }

    public static Job CreateJob(ClusterState state, RestoreSource source)
    {
        var target = TargetOf(state, RequestParser.ParseInstance(source.Instance));
        var copy = DataSource.FromRequest(source.NodeId, source.Id);
        return RestoreJob.Create(AutomaticSwitchovers.OtherReplicas(state, target).Prepend(target.Instance), copy, isTest: false);
    }

    /// <summary>Returns the assignment of the instance's primary replica. The data is restored into that replica.</summary>
    public static Assignment TargetOf(ClusterState state, InstanceId instance)
    {
        var target = BackupJob.SourceAssignment(state, instance)
            ?? throw Errors.NotFound($"There is no instance {instance}. Apply or scale it first.");
        return target.Spec.KeepsData
            ? target
            : throw Errors.Invalid($"{state.NameOf(instance)} stores no data: its file has 'home: anywhere'.");
    }

    private static string CauseOf(RestoreDataRequest request)
    {
        var verb = request.OnlyBackups ? "backup restore" : "component restore";
        return request.Cause.Length > 0 ? request.Cause : verb;
    }

    private async Task<List<RestoreSource>> ChooseAsync(
        RestoreDataRequest request,
        RestoreDataReply reply,
        ServerCallContext context
    )
    {
        var plan = await PlanAsync(request, context);
        if (!request.Lost && plan.Obstacles.Count > 0)
        {
            throw Errors.NotFound($"Nothing was restored. {plan.Obstacles[0].Message}");
        }

        if (
            request is { Lost: false, AcceptWarnings: false }
            && plan.Warnings.FirstOrDefault(warning => warning.Code == RestoreCodes.MovedUsers) is { } moved
        )
        {
            throw Errors.Conflict($"Nothing was restored. {moved.Message} 'accept_warnings' restores without them.");
        }

        reply.Warnings.Add(plan.Warnings);
        reply.Obstacles.Add(plan.Obstacles);
        return [.. plan.Copies.Select(RestorePlanner.SourceOf)];
    }

    private async Task ValidateAsync(List<RestoreSource> sources, CancellationToken cancel)
    {
        var copies = sources.Exists(source => source.NodeId.Length > 0)
            ? (await ClusterCopies.ListAsync(host.RequireSession(), "", measure: false, cancel)).Copies
            : [];
        foreach (var source in sources)
        {
            var instance = TargetOf(State, RequestParser.ParseInstance(source.Instance)).Instance.First;
            if (!Names.IsHex(RecoveryPoint.Parse(source.Id).Backup, 8, 64))
            {
                throw Errors.Invalid($"'{Clip.To(source.Id, 80)}' is not the id of a copy or a backup.");
            }

            if (source.NodeId.Length == 0)
            {
                BackupRequest.RequireRepository(State);
                continue;
            }

            var copy = copies.FirstOrDefault(item => item.Id == source.Id && item.Node.Value == source.NodeId);
            if (copy is null || copy.Instance?.First != instance || !CopyPolicy.IsGood(copy) || CopyPolicy.IsLive(State, copy))
            {
                throw Errors.NotFound(
                    $"{State.NameOf(instance)} has no copy {source.Id} that can be restored; 'pryvd data list' shows all copies."
                );
            }
        }
    }

    /// <summary>Gives the instance a node if it has none.</summary>
    /// <param name="prepared">The number of jobs that this request will start before this one.</param>
    private async Task PrepareAsync(RestoreDataRequest request, RestoreSource source, Actor actor, int prepared)
    {
        var target = TargetOf(State, RequestParser.ParseInstance(source.Instance));
        if (request.Lost && FindReasonToSkip(target, prepared) is { } reason)
        {
            throw Errors.Conflict(reason);
        }

        await _rehoming.EnsureAsync(
            target.Instance,
            request.To,
            CauseOf(request),
            request.MayLeave,
            actor,
            DateTime.MaxValue,
            CancellationToken.None
        );
    }

    /// <summary>Checks a lost instance on its own, because a rejected job would stop the restore of all others.</summary>
    private string? FindReasonToSkip(Assignment lost, int prepared)
    {
        if (JobRules.OpenJobOn(State, lost.Instance) is { } job && !job.Get(Job.Yields))
        {
            return $"job {job.Id} is already running for it; 'pryvd job watch {job.Id}' follows that job.";
        }

        if (!LostHome.IsLost(State, lost))
        {
            return "its data is no longer reported as lost.";
        }

        return State.Jobs.Values.Count(item => item.IsOpen) + prepared >= Limits.Jobs
            ? $"at most {Limits.Jobs} jobs can run at once. Run the command again when they have finished."
            : null;
    }
}
