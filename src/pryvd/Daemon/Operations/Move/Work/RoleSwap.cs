using System.Text;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Agent.Runner;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Moves an instance to its mirrored standby without a copy. The instance's node ends the stream, and the standby is promoted if
/// it has that stream up to its last change.
/// </summary>
internal sealed class RoleSwap(AgentContext context, Job job, HomeSource home)
{
    private const string StreamName = "move-swap";

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Checks that the sender can name its last position. In the final pass, ends the sender and prints that position.</summary>
    public static readonly StreamKind Request = new(StreamName, ServeAsync);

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
        if (
            end.Split(' ') is not [var stream, var text]
            || stream != $"{promoted.Stream}"
            || !(long.TryParse(text, out var position) && promoted.Position >= position)
        )
        {
            throw new WorkException("the standby has not received the last writes. Move the instance again when it is in sync");
        }
    }

    private static async Task<BoundedCommand> ServeAsync(StreamRequest request, CancellationToken cancel)
    {
        var (home, instance) = (HomeStream.HomeOf(request), MoveJob.InstanceOf(request.Job));
        if (!MoveJob.IsFinalPass(request.Job))
        {
            var sender = request.Context.Self.Paths.MirrorSender(instance);
            var hasLog = MirrorLauncher.IsRunning(sender) && File.Exists(MirrorChangeLog.PathFor(home));
            return hasLog ? Print("") : throw Errors.Conflict($"The mirror of {instance} keeps no record of its changes.");
        }

        await HomeStream.UntilStoppedAsync(request, cancel);
        using var unmounted = await request.Context.Senders.SuspendAsync(instance, cancel);
        return MirrorChangeLog.Read(home)?.Periods[^1] is { End: { } position } last
            ? Print($"{last.Stream} {position}")
            : throw Errors.Conflict($"The mirror of {instance} has not ended cleanly.");
    }

    private static BoundedCommand Print(string text) =>
        new(["/bin/echo", text], new Dictionary<string, string>(), "/") { Timeout = StandbySchedule.ChangeTimeout };

    private async Task<(string Output, string? Failure)> AskAsync(CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            using var output = new MemoryStream();
            var end = await home.ConnectAsync(StreamName, Stream.Null, output, cancel);
            cancel.ThrowIfCancellationRequested();
            if (end.Failure is null)
            {
                return (Encoding.UTF8.GetString(output.ToArray()).Trim(), null);
            }

            if (end.IsRefused || attempt == SourceResult.MaxFailures)
            {
                return ("", ConnectionFailure.Reason(end.Failure));
            }

            await Task.Delay(RetryDelay, context.Session.Clock, cancel);
        }
    }
}
