using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations.Work;

/// <summary>
/// Moves an instance to its mirrored standby without a copy. The instance's node ends the stream, and the standby is promoted if
/// it has that stream up to its last change.
/// </summary>
internal sealed class RoleSwap(AgentContext context, Job job, HomeSource home)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Returns whether the move can promote this node's standby. If so, the standby's journal has been applied.</summary>
    public async Task<bool> TryPrepareAsync(Assignment assignment, CancellationToken cancel)
    {
        var isPossible = assignment.Standby == context.Self.Node && assignment.History.Sync.InSync && !job.Get(MoveJob.Verify);
        if (!isPossible || (await AskAsync(cancel)).Failure is not null)
        {
            return false;
        }

        using var standby = await context.StandbyManager.OpenStandbyAsync(assignment.Instance, cancel);
        return standby is not null;
    }

    public async Task PromoteAsync(Assignment assignment, CancellationToken cancel)
    {
        var (end, failure) = await AskAsync(cancel);
        if (failure is not null)
        {
            throw new WorkException(failure);
        }

        var promoted = await context.StandbyManager.PromoteAsync(assignment, job.Id, cancel);
        if (end is null || end.Stream != promoted.Stream || promoted.Position < end.Position)
        {
            throw new WorkException("the standby has not received the last writes. Move the project again when it is in sync");
        }
    }

    public static async Task<DataReply> AnswerAsync(StreamRequest request, CancellationToken cancel)
    {
        var (home, instance) = (HomeStream.HomeOf(request), MoveJob.InstanceOf(request.Job));
        if (!MoveJob.IsFinalPass(request.Job))
        {
            var sender = request.Context.Self.Paths.MirrorSender(instance);
            var hasLog = MirrorLauncher.IsRunning(sender) && File.Exists(MirrorChangeLog.PathFor(home));
            return hasLog ? new DataReply() : throw Errors.Conflict($"The mirror of {instance} keeps no record of its changes.");
        }

        await HomeStream.UntilStoppedAsync(request, cancel);
        using var unmounted = await request.Context.Senders.SuspendAsync(instance, cancel);
        return MirrorChangeLog.Read(home)?.Periods[^1] is { End: { } position } last
            ? new DataReply
            {
                MirrorEnd = new() { Stream = last.Stream, Position = position },
            }
            : throw Errors.Conflict($"The mirror of {instance} has not ended cleanly.");
    }

    private async Task<(MirrorEnd? End, string? Failure)> AskAsync(CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            var end = await home.CallAsync(new DataCall { Swap = new() }, cancel);
            cancel.ThrowIfCancellationRequested();
            if (end.Failure is null)
            {
                return (end.Reply?.MirrorEnd, null);
            }

            if (end.IsRefused || attempt == SourceResult.MaxFailures)
            {
                return (null, ConnectionFailure.Reason(end.Failure));
            }

            await Task.Delay(RetryDelay, context.Session.Clock, cancel);
        }
    }
}
