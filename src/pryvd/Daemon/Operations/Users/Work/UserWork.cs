using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Runner;
using Pryvd.Model.Users;
using Job = Pryvd.Model.Jobs.Job;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Operations.Work;

/// <summary>Performs the node-local steps of jobs that move, restore or take over a user.</summary>
internal sealed class UserWork(AgentContext context)
{
    private const int MaxAttempts = 10;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly UserHooks _hooks = new(context);

    public IEnumerable<WorkKind> Kinds =>
        [
            new(JobWork.UserCopy, CopyAsync),
            new(JobWork.UserHook, RunHookAsync),
            new(JobWork.UserReplicaCheck, CheckReplicasAsync),
        ];

    private async Task<string> RunHookAsync(WorkRequest request, CancellationToken cancel)
    {
        var (hook, side) = (request.Work.Arguments.Hook, request.Work.Arguments.Instances.Single());
        WorkException? firstFailure = null;
        foreach (var move in UserTakeoverJob.Read(request.Job) ?? [MoveOf(request.Job)])
        {
            try
            {
                await _hooks.RunAsync(move, side, hook, () => true, cancel);
            }
            catch (WorkException failure)
            {
                // One user's failure must not keep the others frozen.
                firstFailure ??= failure;
            }
        }

        return firstFailure is null ? "" : throw firstFailure;
    }

    /// <summary>The lock waits for a pass that is under way. No further one starts while the job is open.</summary>
    private async Task<string> CheckReplicasAsync(WorkRequest request, CancellationToken cancel)
    {
        foreach (var move in UserTakeoverJob.Read(request.Job) ?? throw new WorkException($"job {request.Job.Id} is no takeover"))
        {
            using var userLock = await context.UserLocks.EnterAsync(move.To, move.User, cancel);
            if (FindReplica(move) is not var (_, replica) || UserReplicaCalls.DataMsOf(context, replica) is null)
            {
                throw new WorkException($"the replica of {move.User} is not complete");
            }
        }

        return "";
    }

    private static UserMove MoveOf(Job job) =>
        UserMoveJob.Read(job)
        ?? UserRestoreJob.Read(job)
        ?? UserEraseJob.Read(job)
        ?? FrozenUsers.Read(job)
        ?? throw new WorkException($"job {job.Id} is not a user job");

    /// <summary>Returns the user's replica in the target instance, if there is one.</summary>
    private (User User, UserReplica Replica)? FindReplica(UserMove move)
    {
        var (store, key) = (context.Session.Store, UserName.KeyOf(move.User));
        return
            store.Read().State.UserReplicas.Find(move.To.Component, key, move.To.Ordinal) is { } replica
            && store.Users.Get(move.To.Component, key) is { } user
            ? (user, replica)
            : null;
    }

    /// <summary>Copies the user's data to this node.</summary>
    private async Task<string> CopyAsync(WorkRequest request, CancellationToken cancel)
    {
        var move = MoveOf(request.Job);
        using var userLock = await context.UserLocks.EnterAsync(move.To, move.User, cancel);
        var import = new UserImport(context, _hooks, move, hook => new StreamOpening { What = hook, Job = request.Job.Id });
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var cursor = FindReplica(move) is var (user, replica)
                    ? await import.UpdateReplicaAsync(user, replica, cancel)
                    : await import.RunAsync(cancel);
                await (move.IsFinalPass ? import.CompareAsync(cancel) : Task.CompletedTask);
                request.Output = new() { Cursor = cursor };
                return "";
            }
            catch (RpcException unavailable)
                when (unavailable.StatusCode == StatusCode.Unavailable && attempt < MaxAttempts && !cancel.IsCancellationRequested
                )
            {
                // Retry, because the source daemon may be restarting. Importing the same data again is safe.
                await Task.Delay(RetryDelay, context.Session.Clock, cancel);
            }
        }
    }
}
