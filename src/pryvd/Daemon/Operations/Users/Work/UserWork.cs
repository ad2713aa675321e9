using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Model.Users;
using Job = Pryvd.Model.Jobs.Job;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Operations.Work;

/// <summary>Performs the node-local steps of jobs that move or restore a user.</summary>
internal sealed class UserWork(AgentContext context)
{
    private const int MaxAttempts = 10;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly UserHooks _hooks = new(context);

    public IEnumerable<WorkKind> Kinds => [new(JobWork.UserCopy, CopyAsync), new(JobWork.UserHook, RunHookAsync)];

    private async Task<string> RunHookAsync(WorkRequest request, CancellationToken cancel)
    {
        var arguments = request.Work.Command.Split(' ');
        var side = InstanceId.TryParse(arguments[^1], out var instance)
            ? instance
            : throw new WorkException($"'{request.Work.Command}' does not contain a valid instance id");
        await _hooks.RunAsync(MoveOf(request.Job), side, arguments[0], () => true, cancel);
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
    /// <returns>The position at which the next export of the user's data starts.</returns>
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
                return cursor;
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
