using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Operations;
using Pryvd.Rpc;
using Actor = Pryvd.Model.Actor;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Api;

/// <summary>
/// Lists, watches, cancels and approves long-running jobs. The leader runs the jobs, regardless of which node receives the
/// request.
/// </summary>
internal sealed class JobService(NodeHost host, LeaderCalls leader, Reads reads, Writes writes, Watches watches, LogService logs)
    : Pryv.V1.Jobs.JobsBase
{
    private const string CancelMethod = "/pryv.v1.Jobs/CancelJob";
    private const string ApproveMethod = "/pryv.v1.Jobs/ApproveJob";

    /// <summary>
    /// Maximum number of attempts to update a job. Retries are needed because the leader may advance the job concurrently.
    /// </summary>
    private const int MaxAttempts = 20;

    public void Register()
    {
        leader.Register<CancelJobRequest, WriteReply>(CancelMethod, (request, actor, cancel) =>
            ChangeAsync(request.Id, actor, "job cancel", job => Cancelled(job, request.Now), cancel)
        );
        Register(RollRequest.Start);
        Register(RotateKeysRequests.Start);
        leader.Register<MoveInstanceRequest, WriteReply>(MoveRequest.Start.Method, StartMoveAsync);
        Register(SwitchoverRequest.Start);
        Register(DrillRequest.Start);
        Register(RebalanceRequests.Start);
        leader.Register<ApproveJobRequest, WriteReply>(ApproveMethod, (request, actor, cancel) =>
            ChangeAsync(request.Id, actor, "job approve", Approved, cancel)
        );
    }

    public override Task<WriteReply> RollNodes(RollNodesRequest request, ServerCallContext context) =>
        StartAsync(RollRequest.Start, request, context);

    public override Task<WriteReply> MoveInstance(MoveInstanceRequest request, ServerCallContext context) =>
        StartAsync(MoveRequest.Start, request, context);

    public override Task<WriteReply> SwitchOver(SwitchOverRequest request, ServerCallContext context) =>
        StartAsync(SwitchoverRequest.Start, request, context);

    public override Task<WriteReply> StartDrill(StartDrillRequest request, ServerCallContext context) =>
        StartAsync(DrillRequest.Start, request, context);

    public override Task<PlanRebalanceReply> PlanRebalance(PlanRebalanceRequest request, ServerCallContext context) =>
        leader.CallAsync<PlanRebalanceReply>(request, context, Caller.Identify(context, host.RequireSession().NodeName));

    public override Task<WriteReply> StartRebalance(StartRebalanceRequest request, ServerCallContext context) =>
        StartAsync(RebalanceRequests.Start, request, context);

    public override Task<WriteReply> RotateKeys(RotateKeysRequest request, ServerCallContext context) =>
        StartAsync(RotateKeysRequests.Start, request, context);

    public override async Task<PlanKeyRotationReply> PlanKeyRotation(PlanKeyRotationRequest request, ServerCallContext context)
    {
        var (view, _) = await reads.GetViewAsync(new ReadMode(), context);
        return RotateKeysRequests.Plan(view.State, request);
    }

    public override async Task<ListJobsReply> ListJobs(ListJobsRequest request, ServerCallContext context)
    {
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        return new ListJobsReply
        {
            Jobs = { view.State.Jobs.Values.Reverse().Select(job => JobMessages.ToProto(view.State, job)) },
            Info = info,
        };
    }

    public override async Task<GetJobReply> GetJob(GetJobRequest request, ServerCallContext context)
    {
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        return new GetJobReply
        {
            Job = JobMessages.ToProto(view.State, view.State.Jobs.GetValueOrDefault(request.Id) ?? throw NotFound(request.Id)),
            Info = info,
        };
    }

    public override Task WatchJob(
        WatchJobRequest request,
        IServerStreamWriter<JobNews> responseStream,
        ServerCallContext context
    ) => watches.RunAsync(context, async session =>
        {
            await Reads.ConfirmAsync(session, context);
            _ = session.Store.Read().State.Jobs.GetValueOrDefault(request.Id) ?? throw NotFound(request.Id);
            await new JobFeed(session, request, logs, watches.Writer(responseStream, context)).RunAsync(context);
        });

    public override Task<WriteReply> CancelJob(CancelJobRequest request, ServerCallContext context) =>
        writes.SendAsync<WriteReply>(request, $"job/{request.Id}", context);

    public override Task<WriteReply> ApproveJob(ApproveJobRequest request, ServerCallContext context) =>
        writes.SendAsync<WriteReply>(request, $"job/{request.Id}", context);

    /// <summary>Registers the leader-side handler that starts a job.</summary>
    private void Register<T>(OperationRequest<T> start)
        where T : IMessage<T>, IStartingRequest, new() =>
        writes.Register<T>(
            start.Method,
            start.Cause,
            request => request.RequestId,
            (request, envelope) =>
            {
                envelope.PutJob = JobRecords.ToProto(
                    new JobChange(start.CreateJob(host.RequireSession().Store.Read().State, request), [])
                );
                envelope.Cause = request.Cause.Length > 0 ? request.Cause : envelope.Cause;
            }
        );

    /// <summary>Starts a move job; runs on the leader. For a failover, any conflicting job is ended first.</summary>
    private async Task<WriteReply> StartMoveAsync(MoveInstanceRequest request, Actor actor, CancellationToken cancel)
    {
        var state = host.RequireSession().Store.Read().State;
        var job = MoveRequest.Start.CreateJob(state, request);
        var assignment = state.Running.Assignments.Find(MoveJob.InstanceOf(job))!;
        var blocking =
            request.Force && JobRules.OpenJobOn(state, assignment.Instance) is { } open && open.Kind != job.Kind
                ? open
                : JobPreemption.BlockingJob(state, assignment);
        if (request.FromStandby && blocking is not null)
        {
            RequireFailoverPossible(state, assignment, request.MachineOff);
            await ChangeAsync(blocking.Id, actor, "component failover", Preempt, cancel);
        }
        else if (
            request is { FromStandby: true, IgnoreLease: true }
            && JobRules.OpenJobOn(state, assignment.Instance) is { } waiting
            && waiting.Kind == job.Kind
        )
        {
            var changed = await ChangeAsync(waiting.Id, actor, "component failover", IgnoreLease, cancel);
            return new WriteReply { Index = changed.Index, Versions = { waiting.Id } };
        }

        var envelope = RequestIds.Envelope(request.RequestId, actor, MoveRequest.Start.Cause);
        envelope.PutJob = JobRecords.ToProto(new JobChange(job, []));
        envelope.Cause = RequestIds.PrefixWithRemoteCaller(request.Cause.Length > 0 ? request.Cause : envelope.Cause, actor);
        var reply = await writes.CommitAsync(envelope, cancel);
        return new WriteReply { Index = reply.Index, Versions = { reply.Versions } };

        Job Preempt(Job other) => other.IsOpen ? JobPreemption.Preempt(state, other, assignment) : other;

        static Job IgnoreLease(Job other) => other.IsOpen ? other.With(FailoverJob.IgnoreLease, true) : other;
    }

    /// <summary>
    /// Throws if the requested failover would be rejected. This is checked first, so that a conflicting job is not ended for a
    /// failover that never starts.
    /// </summary>
    private static void RequireFailoverPossible(ClusterState state, Model.Components.Assignment assignment, bool isMachineOff)
    {
        if (assignment.Standby is not { } standby || JobPreemption.IsNodeDown(state, standby))
        {
            throw Errors.Conflict($"{assignment.DisplayName} has no standby on a running node, so it cannot fail over.");
        }

        var mayStillRun =
            assignment is { Spec.Exclusive: true, IsLeased: false } or { HasLiftedLease: true }
            && state.Nodes.Find(assignment.Node) is { IsRemoved: false };
        if (mayStillRun && !isMachineOff)
        {
            throw Errors.Conflict(
                $"{assignment.DisplayName} may still be running on its machine. Switch the machine off, then add --machine-off."
            );
        }
    }

    private Task<WriteReply> StartAsync<T>(OperationRequest<T> start, T request, ServerCallContext context)
        where T : IMessage<T> => writes.SendAsync<WriteReply>(request, start.Subject(request), context);

    /// <summary>Runs on the leader and changes the job. The change must be idempotent.</summary>
    private async Task<WriteReply> ChangeAsync(
        long id,
        Actor actor,
        string cause,
        Func<Job, Job> change,
        CancellationToken cancel
    )
    {
        for (var attempt = 1; ; attempt++)
        {
            var view = host.RequireSession().Store.Read();
            var job = view.State.Jobs.GetValueOrDefault(id) ?? throw NotFound(id);
            if (change(job) is var next && next == job)
            {
                return new WriteReply { Index = view.Position.Index.Value };
            }

            var envelope = RequestIds.Envelope("", actor, cause);
            envelope.PutJob = JobRecords.ToProto(new JobChange(next, []));
            try
            {
                return new WriteReply { Index = (await writes.CommitAsync(envelope, cancel)).Index };
            }
            catch (RpcException conflict) when (conflict.StatusCode == StatusCode.FailedPrecondition && attempt < MaxAttempts)
            {
                // The job record changed in the meantime. Retry with the new record.
            }
        }
    }

    private Job Cancelled(Job job, bool isNow) =>
        JobRules.Cancel(host.RequireSession().Store.Read().State, RequireOpen(job), isNow)
        ?? throw Errors.Conflict(
            $"Job {job.Id} is at step {job.Step} and can no longer be rolled back. The job will run to completion."
        );

    private static Job Approved(Job job) =>
        RequireOpen(job).State is JobState.Waiting or JobState.Halted
            ? JobRules.Approve(job)
            : throw Errors.Conflict($"Job {job.Id} is not waiting for approval: it is {job.State.Word()}.");

    private static Job RequireOpen(Job job) =>
        job.IsOpen ? job : throw Errors.Conflict($"Job {job.Id} has ended: it is {job.State.Word()}.");

    private static RpcException NotFound(long id) =>
        Errors.NotFound($"There is no job {id}; 'pryvd job list' shows running and recently finished jobs.");
}
