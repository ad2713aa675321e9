using System.CommandLine;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Compose;

/// <summary>The option -t of docker compose, which replaces stop_grace_period for one command.</summary>
internal sealed class StopTimeOption
{
    private const int MsPerSecond = 1_000;

    public Option<int?> Option { get; } =
        new("-t")
        {
            Description =
                "Kill the containers that have not stopped after this time. --timeout only limits the wait [default: stop_grace_period]",
            HelpName = "SECONDS",
        };

    /// <summary>Tells the nodes of the running services. Call this just before they are stopped.</summary>
    public async Task ApplyAsync(LocalProject project, Pryv.V1.Component current, IEnumerable<string> services)
    {
        var call = project.Call;
        if (call.Value(Option) is not { } seconds)
        {
            if (call.HasTimeoutWithoutUnit)
            {
                Report.Note(
                    call.Terminal,
                    "--timeout limits how long this command waits. -t is the time that containers get to stop."
                );
            }

            return;
        }

        // As in docker, a negative time means no limit.
        var graceMs = (int)(seconds < 0 ? SpecLimits.DayMs : Math.Min((long)seconds * MsPerSecond, SpecLimits.DayMs));
        var containers = ProjectServices
            .ContainersOf(current, services)
            .Where(item => item.Container.State is "healthy" or "unhealthy" or "starting");
        foreach (var (_, _, container) in containers)
        {
            var order = new ProgramOrder
            {
                Instance = container.Id,
                Command = { "false" },
                StopGraceMs = graceMs,
            };
            if (await TryAsync(call, order) is { } reason)
            {
                Report.Note(
                    call.Terminal,
                    $"{container.Id} gets its stop_grace_period instead of -t: {Model.Sentence.WithPeriod(reason)}"
                );
            }
        }
    }

    private static async Task<string?> TryAsync(Call call, ProgramOrder order)
    {
        try
        {
            using var exec = new ExecClient(call) { Input = Stream.Null, Output = Stream.Null };
            return await exec.RunAsync(order, hasTerminal: false) == 0 ? null : "its node could not change the setting";
        }
        catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
        {
            return failure.Status.Detail;
        }
    }
}
