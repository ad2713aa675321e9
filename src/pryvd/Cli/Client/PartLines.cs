using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>
/// Prints one row for each service of a component's instances, like 'docker compose ps'. An unhealthy service also gets its last
/// line of output.
/// </summary>
internal static class PartLines
{
    private const int MaxLineLength = 200;
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Prints the rows. Prints nothing if the component is a single program and not a group of services (parts).
    /// </summary>
    public static async Task Print(Call call, Component component)
    {
        var parts = component.Instances.SelectMany(instance => instance.PartStates).ToList();
        if (call.Output.IsJson || parts.Count == 0)
        {
            return;
        }

        var lastLines = await Task.WhenAll(parts.Select(part => IsHealthy(part) ? Task.FromResult("") : LastLine(call, part.Id)));
        var name = call.Project is null ? "PART" : "CONTAINER";
        var table = new TextTable(name, "STATE", "SINCE", "RESTARTS", "MEMORY", "PORTS", "DETAIL", "LAST LINE");
        foreach (var (part, last) in parts.Zip(lastLines))
        {
            table.Row(
                call.NameOf(part.Id),
                part.State,
                part.SinceMs == 0 ? "" : call.Output.Time(part.SinceMs),
                part.Restarts == 0 ? "" : $"{part.Restarts}",
                part.Memory == 0 ? "" : CurrentMetrics.Size(part.Memory),
                ComponentFormatter.Ports(part.Ports),
                part.Detail,
                last
            );
        }

        call.Terminal.Out.WriteLine();
        table.Print(call.Terminal);
    }

    private static bool IsHealthy(Part part) =>
        part.State is "healthy" or "done" or "stopped" or "pending" or ComponentFormatter.Unknown
        || part is { State: ComponentFormatter.Scheduled, Detail: "" };

    private static async Task<string> LastLine(Call call, string part)
    {
        try
        {
            var last = "";
            using var stream = call.Daemon.Logs.ReadLogs(
                new ReadLogsRequest { Instance = part, Tail = 5 },
                call.StreamOptions(ReadTimeout)
            );
            while (await stream.ResponseStream.MoveNext(call.Stop))
            {
                last = stream
                    .ResponseStream.Current.Lines.LastOrDefault(line =>
                        line.Stream != InstanceOutput.OwnStream && line.Text.Length > 0
                    )
                    ?.Text.ToStringUtf8()
                    ?? last;
            }

            return Model.Clip.To(Visible.Line(last), MaxLineLength);
        }
        catch (RpcException) when (!call.Stop.IsCancellationRequested)
        {
            return "";
        }
    }
}
