using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>Starts and follows the job of 'component failover --drill'.</summary>
internal static class FailoverDrill
{
    private static readonly TimeSpan CancelTimeout = TimeSpan.FromSeconds(5);

    public static async Task<int> RunAsync(Call call, StartDrillRequest request, bool yes, bool detach)
    {
        await TargetNames.ResolveAsync(call, request.Name);
        var name = Visible.Sanitize(request.Name);
        await Question.Confirm(
            call,
            yes,
            $"The drill hands {name} to its standby and its database to a follower, and then hands them back. Each handover "
                + "interrupts it briefly. Caches start empty, and no other data is lost."
        );
        var reply = await call.Write(request, options => call.Daemon.Jobs.StartDrillAsync(request, options));
        int exit;
        try
        {
            exit = await JobStart.FollowAsync(call, reply, detach, $"starts a drill of {name}");
        }
        catch (Exception) when (call.Stop.IsCancellationRequested)
        {
            await CancelAsync(call, reply.Versions[0]);
            throw;
        }

        if (!detach && !call.Output.IsJson)
        {
            var read = new GetComponentRequest { Name = request.Name.Split('/')[0] };
            var project = await call.Read(options => call.Daemon.Components.GetComponentAsync(read, options));
            foreach (var line in project.MachineLoss)
            {
                call.Terminal.Out.WriteLine(Visible.Sanitize(line));
            }
        }

        return exit;
    }

    /// <summary>Makes the drill hand back at once. If this fails, the drill still hands back at its end.</summary>
    private static async Task CancelAsync(Call interrupted, long job)
    {
        using var call = interrupted.Uncancellable();
        var request = new CancelJobRequest { Id = job };
        try
        {
            await call.Write(request, options => call.Daemon.Jobs.CancelJobAsync(request, options), CancelTimeout);
            Report.Note(call.Terminal, "the drill skips its remaining steps, and hands the project back now.");
        }
        catch (Exception failure) when (failure is RpcException or CliException)
        {
            Report.Note(call.Terminal, "the drill could not be cut short. It hands the project back at its end.");
        }
    }
}
