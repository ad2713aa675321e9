using System.Globalization;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>M1: a machine created from an image joins automatically if its configuration names peers and a token file.</summary>
public sealed class ImageTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    [Fact]
    [Trait("requirement", "M1")]
    public async Task M1_a_node_configured_with_peers_and_a_token_joins_as_soon_as_it_can()
    {
        var image = Nodes.Add("n1");
        var first = Nodes.Add("n2");
        var token = image.PathOf("token");
        await image.StartAsync("--peer", Peer(first), "--token-file", token);
        await WaitForStatusError(image, "cannot be read");

        await File.WriteAllTextAsync(token, "rubbish\n");
        File.SetUnixFileMode(token, OwnerOnly);
        await first.StartAsync();
        (await first.Cli("init")).Ok();
        await WaitForStatusError(image, "token");

        File.SetUnixFileMode(token, OwnerOnly | UnixFileMode.OtherRead);
        await File.WriteAllTextAsync(token, await TestCluster.TokenAsync(first));
        await WaitForStatusError(image, "chmod 600");

        File.SetUnixFileMode(token, OwnerOnly);
        await Until.Holds(
            "the image has joined",
            async () => await image.StatusAsync() is { State: "running", Members.Count: 2 },
            TimeSpan.FromSeconds(60)
        );
        (await image.Cli("init")).Refused(5, "belongs to cluster");
    }

    [Fact]
    [Trait("requirement", "M1")]
    public async Task M1_a_daemon_that_waits_for_its_peers_can_be_stopped_or_initialized_manually()
    {
        var node = Nodes.Add();
        var offlinePeer = Nodes.Add();
        await File.WriteAllTextAsync(node.PathOf("token"), "pryvd1.x");
        File.SetUnixFileMode(node.PathOf("token"), OwnerOnly);
        string[] image = ["--peer", Peer(offlinePeer), "--token-file", node.PathOf("token")];
        await node.StartAsync(image);
        await WaitForStatusError(node, "Automatic join has not succeeded");
        Assert.Equal(0, await node.TerminateAsync());

        await node.StartAsync(image);
        (await node.Cli("init", "--cluster", "mine")).Ok();
        Assert.Equal("mine", (await node.StatusAsync()).Cluster);
        Assert.Equal("", (await node.StatusAsync()).Problem);
    }

    private static string Peer(Node node) => string.Create(CultureInfo.InvariantCulture, $"{node.Listen}");

    private static Task<TimeSpan> WaitForStatusError(Node node, string reason) =>
        Until.Holds(
            $"status of {node.Name} says {reason}",
            async () => (await node.StatusAsync()).Problem.Contains(reason, StringComparison.OrdinalIgnoreCase),
            TimeSpan.FromSeconds(60)
        );
}
