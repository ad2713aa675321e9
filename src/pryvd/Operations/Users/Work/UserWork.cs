using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Job = Pryvd.Model.Jobs.Job;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Operations.Work;

/// <summary>This node's work for jobs that move or restore a user.</summary>
internal sealed class UserWork(AgentParts parts)
{
    private const int MostTries = 10;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly UserHooks _hooks = new(parts);

    public IEnumerable<WorkKind> Kinds => [new(JobWork.UserCopy, CopyAsync), new(JobWork.UserHook, RunHookAsync)];

    private async Task<string> RunHookAsync(WorkAsk ask, CancellationToken cancel)
    {
        var words = ask.Work.Command.Split(' ');
        var side = InstanceId.TryParse(words[^1], out var instance) ? instance : throw new WorkException($"'{ask.Work.Command}' names no instance");
        await _hooks.RunAsync(MoveOf(ask.Job), side, words[0], () => true, cancel);
        return "";
    }

    private static UserMove MoveOf(Job job) => UserMoveJob.Read(job) ?? UserRestoreJob.Read(job) ?? UserEraseJob.Read(job) ?? FrozenUsers.Read(job) ?? throw new WorkException($"job {job.Id} is not a user job");

    /// <returns>The cursor up to which this node has the data.</returns>
    private async Task<string> CopyAsync(WorkAsk ask, CancellationToken cancel)
    {
        var move = MoveOf(ask.Job);
        using var turn = await parts.Turns.EnterAsync(move.To, move.User, cancel);
        var import = new UserImport(parts, _hooks, move, hook => new StreamOpening { What = hook, Job = ask.Job.Id });
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var mark = await import.RunAsync(cancel);
                await (move.IsLast ? import.CompareAsync(cancel) : Task.CompletedTask);
                return mark;
            }
            catch (RpcException away) when (away.StatusCode == StatusCode.Unavailable && attempt < MostTries && !cancel.IsCancellationRequested)
            {
                // The other daemon may be restarting. The import hook accepts the same data again.
                await Task.Delay(Pause, cancel);
            }
        }
    }
}
