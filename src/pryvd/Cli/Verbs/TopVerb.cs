using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Printing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class TopVerb
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Metrics are read less often than the rest, because nodes sample them only every ten seconds.</summary>
    private const int RoundsForFigures = 5;

    public static Verb Create(Kit kit) => new Verb(
        "top", "Show the whole cluster on one screen, refreshed until Ctrl-C; printed once if piped", "pryvd top", "pryvd top | head -n 20")
        .Does(kit, async call =>
        {
            var picture = await Read(call, await PresentFigures.Read(call));
            if (call.Output.IsJson)
            {
                call.Output.Print(picture.Json());
            }
            else if (!call.Terminal.OutIsTerminal)
            {
                picture.Print(call.Terminal);
            }
            else
            {
                await Follow(call, picture);
            }
        });

    private static async Task Follow(Call call, Picture picture)
    {
        using var screen = new FullScreen(call.Terminal);
        var trouble = "";
        Deadline? end = call.GivenTimeout is { } time ? Deadline.In(time) : null;
        for (var round = 1; end is not { IsOver: true }; round++)
        {
            screen.Paint(terminal =>
            {
                terminal.Out.Write(trouble);
                picture.Print(terminal);
            });
            await Task.Delay(Pause, call.Terminal.Clock, call.Stop);
            try
            {
                (picture, trouble) = (await Read(call, round % RoundsForFigures == 0 ? await PresentFigures.Read(call) : picture.Figures), "");
            }
            catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
            {
                trouble = $"The daemon is not responding, so this view is out of date: {Visible.Of(failure.Status.Detail)}\n";
            }
        }
    }

    /// <summary>Reads this node's local state, so that it works without a leader.</summary>
    private static async Task<Picture> Read(Call call, PresentFigures figures)
    {
        var stale = new ReadMode { Stale = true };
        var status = await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
        var nodes = await call.Once(options => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest { Mode = stale }, options));
        var components = await Pages.All(call, new ListComponentsRequest { Mode = stale });
        var jobs = await call.Once(options => call.Daemon.Jobs.ListJobsAsync(new ListJobsRequest { Mode = stale }, options));
        return new Picture(status, nodes.Nodes, components.Components, jobs.Jobs, figures);
    }

    private sealed record Picture(StatusReply Status, IReadOnlyList<Node> Nodes, IReadOnlyList<Component> Components, IReadOnlyList<Job> Jobs, PresentFigures Figures)
    {
        public void Print(Terminal terminal) => new TopPage(terminal).Print(Status, Nodes, Components, Jobs, Figures);

        public JsonObject Json() => new()
        {
            ["status"] = StatusShape.Of(Status),
            ["nodes"] = JsonText.Array(Nodes, Shapes.Node),
            ["components"] = JsonText.Array(Components, ComponentShapes.Component),
            ["jobs"] = JsonText.Array(Jobs, JobText.Shape),
            ["figures"] = Figures.Json(),
        };
    }
}
