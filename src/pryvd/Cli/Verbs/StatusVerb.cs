using System.CommandLine;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class StatusVerb
{
    private static readonly TimeSpan ProjectsTimeout = TimeSpan.FromSeconds(3);

    public static Verb Create(GlobalOptions globals)
    {
        // --stale has no effect, because the status always comes from the local node. The flag is accepted for scripts that pass
        // it to every read command.
        var stale = Flags.Stale();
        var verbose = new Option<bool>("--verbose") { Description = "Also show the term, the indexes and the timers" };
        return new Verb(
            "status",
            "Show whether the cluster is safe, and what is not",
            "pryvd status",
            "pryvd status -o json",
            "watch -n 1 pryvd status"
        )
        {
            stale,
            verbose,
        }.WithAction(globals, async call =>
        {
            var status = await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
            if (call.Output.IsJson)
            {
                // Scripts poll the status during elections, and a stale read waits for no other node.
                call.Output.Print(StatusJson.Create(status, await ReadProjectsAsync(call, isStale: true) ?? new()));
            }
            else
            {
                var isStale = !status.Quorum || status.Leader == "";
                new StatusPage(call.Terminal).Print(status, await ReadAllProjectsAsync(call, isStale), call.Value(verbose));
            }
        });
    }

    private static async Task<ListComponentsReply?> ReadAllProjectsAsync(Call call, bool isStale)
    {
        var all = await ReadProjectsAsync(call, isStale);
        while (all is { NextPageToken.Length: > 0 })
        {
            var page = await ReadProjectsAsync(call, isStale, all.NextPageToken);
            if (page is null || page.NextPageToken == all.NextPageToken)
            {
                return null;
            }

            all.Components.Add(page.Components);
            all.NextPageToken = page.NextPageToken;
        }

        return all;
    }

    /// <summary>Returns null after a failure, because the status is needed most when the cluster does not work.</summary>
    private static async Task<ListComponentsReply?> ReadProjectsAsync(Call call, bool isStale, string page = "")
    {
        var request = new ListComponentsRequest
        {
            Mode = new ReadMode { Stale = isStale },
            PageToken = page,
        };
        try
        {
            var deadline = (call.Terminal.Clock.GetUtcNow() + ProjectsTimeout).UtcDateTime;
            return await call.Once(options =>
                call.Daemon.Components.ListComponentsAsync(request, options.WithDeadline(deadline))
            );
        }
        catch (RpcException) when (!call.Stop.IsCancellationRequested)
        {
            return null;
        }
    }
}
