using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class TopVerb
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(1);

    /// <summary>Metrics are read only on every fifth refresh, because nodes sample them every ten seconds.</summary>
    private const int RefreshesPerMetricsRead = 5;

    /// <summary>The first page waits this long for the sizes of data folders. Larger ones appear later.</summary>
    private static readonly TimeSpan MaxMeasuringWait = TimeSpan.FromSeconds(2);

    public static Verb Create(GlobalOptions globals) =>
        new Verb(
            "top",
            "Show the whole cluster on one screen, refreshed until Ctrl-C; printed once if piped",
            "pryvd top",
            "pryvd top | head -n 20"
        ).WithAction(globals, async call =>
        {
            var snapshot = await Read(call, await ReadFirstMetrics(call));
            if (call.Output.IsJson)
            {
                call.Output.Print(snapshot.Json());
            }
            else if (!call.Terminal.OutIsTerminal)
            {
                snapshot.Print(call.Terminal);
            }
            else
            {
                await Follow(call, snapshot);
            }
        });

    private static async Task<CurrentMetrics> ReadFirstMetrics(Call call)
    {
        var metrics = await CurrentMetrics.Read(call, withSpace: true);
        for (var deadline = Deadline.In(MaxMeasuringWait); metrics.IsMeasuring && !deadline.IsExpired; )
        {
            await Task.Delay(RefreshInterval / 4, call.Terminal.Clock, call.Stop);
            metrics = await CurrentMetrics.Read(call, withSpace: true);
        }

        return metrics;
    }

    private static async Task Follow(Call call, ClusterSnapshot snapshot)
    {
        using var screen = new FullScreen(call.Terminal);
        var warning = "";
        Deadline? end = call.ExplicitTimeout is { } time ? Deadline.In(time) : null;
        for (var round = 1; end is not { IsExpired: true }; round++)
        {
            screen.Paint(terminal =>
            {
                terminal.Out.Write(warning);
                snapshot.Print(terminal);
            });
            await Task.Delay(RefreshInterval, call.Terminal.Clock, call.Stop);
            try
            {
                (snapshot, warning) = (
                    await Read(
                        call,
                        round % RefreshesPerMetricsRead == 0 ? await CurrentMetrics.Read(call, withSpace: true) : snapshot.Metrics
                    ),
                    ""
                );
            }
            catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
            {
                warning =
                    $"The daemon is not responding, so this view is out of date: {Visible.Sanitize(failure.Status.Detail)}\n";
            }
        }
    }

    /// <summary>Reads this node's local state, so that it works without a leader.</summary>
    private static async Task<ClusterSnapshot> Read(Call call, CurrentMetrics metrics)
    {
        var stale = new ReadMode { Stale = true };
        var status = await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
        var nodes = await call.Once(options => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest { Mode = stale }, options));
        var components = await Pages.All(call, new ListComponentsRequest { Mode = stale });
        var jobs = await call.Once(options => call.Daemon.Jobs.ListJobsAsync(new ListJobsRequest { Mode = stale }, options));
        return new ClusterSnapshot(status, nodes.Nodes, components.Components, jobs.Jobs, metrics);
    }

    private sealed record ClusterSnapshot(
        StatusReply Status,
        IReadOnlyList<Node> Nodes,
        IReadOnlyList<Component> Components,
        IReadOnlyList<Job> Jobs,
        CurrentMetrics Metrics
    )
    {
        public void Print(Terminal terminal) => new TopPage(terminal).Print(Status, Nodes, Components, Jobs, Metrics);

        public JsonObject Json() =>
            new()
            {
                ["status"] = StatusJson.Create(Status, new ListComponentsReply { Components = { Components } }),
                ["nodes"] = JsonText.Array(Nodes, JsonViews.Node),
                ["components"] = JsonText.Array(Components, ComponentJson.Component),
                ["jobs"] = JsonText.Array(Jobs, JobFormatter.ToJson),
                ["figures"] = Metrics.Json(),
            };
    }
}
