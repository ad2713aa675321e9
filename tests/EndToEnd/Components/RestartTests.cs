using System.Net.Sockets;
using EndToEnd.Harness;
using Pryv.V1;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R5: a component is restarted while it serves requests.</summary>
public sealed class RestartTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait("requirement", "R5")]
    public async Task R5_requests_never_find_both_instances_down_while_they_restart_one_after_the_other()
    {
        await Nodes.FormThreeAsync();
        var file = Nodes[0].PathOf("pair.yaml");
        await File.WriteAllTextAsync(
            file,
            """
            component: pair
            count: 2
            command: [/bin/sh, -c, "sleep 1; exec python3 -m http.server ${PRYVD_PORT_HTTP} --bind $PRYVD_BIND"]
            ports: { http: auto }
            checks: [{ http: /, every: 200ms }]

            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();
        var before = Runs();
        var urls = await UrlsAsync();
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(5) };

        var restart = Nodes[1].Cli("component", "restart", "pair");
        var (answered, bothDown) = (0, 0);
        while (!restart.IsCompleted)
        {
            var isUp = await AnyAnswersAsync(http, urls);
            answered += isUp ? 1 : 0;
            bothDown += isUp ? 0 : 1;
        }

        Assert.EndsWith("2 of 2 instances of pair restarted and healthy.\n", (await restart).Ok().Out, StringComparison.Ordinal);
        Assert.True(answered > 0 && bothDown == 0, $"{answered} requests were answered, {bothDown} found both down");
        Assert.Equal(2, before.Count);
        Assert.Empty(before.Intersect(Runs()));

        // Check that these requests do detect when both instances are down.
        (await Nodes[1].Cli("component", "restart", "pair", "--all-at-once", "--detach")).Ok();
        await Until.Holds("both are down", async () => !await AnyAnswersAsync(http, urls), Timeout);
    }

    private List<int> Runs() => [.. Nodes.Nodes.SelectMany(node => NodeProcesses.Components(node))];

    private async Task<IReadOnlyList<Uri>> UrlsAsync()
    {
        var reply = await Nodes[0].Components.GetComponentAsync(new GetComponentRequest { Name = "pair" });
        return [.. reply.Component.Instances.Select(instance => new Uri($"http://{instance.Address}:{instance.Ports["http"]}/"))];
    }

    /// <summary>
    /// Tries each instance in turn, like a client that retries elsewhere. Tries the first one again at the end, because it may
    /// have come back in the meantime.
    /// </summary>
    private static async Task<bool> AnyAnswersAsync(HttpClient http, IReadOnlyList<Uri> urls)
    {
        foreach (var url in urls.Append(urls[0]))
        {
            try
            {
                using var reply = await http.GetAsync(url);
                return true;
            }
            catch (Exception failure) when (failure is HttpRequestException or SocketException)
            {
                // This one is down; the next may answer.
            }
        }

        return false;
    }
}
