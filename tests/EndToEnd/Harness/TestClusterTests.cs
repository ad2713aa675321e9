using System.Diagnostics;
using Xunit.Abstractions;

namespace EndToEnd.Harness;

public sealed class TestClusterTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Closing_a_cluster_ends_only_the_programs_that_use_its_folder()
    {
        using var other = new TestCluster(output);
        using var unrelated = StartWithRepositoryOn(other.Add());
        var cluster = new TestCluster(output);
        using var orphan = StartWithRepositoryOn(cluster.Add());
        await Task.WhenAll(orphan.StandardOutput.ReadLineAsync(), unrelated.StandardOutput.ReadLineAsync());

        cluster.Dispose();

        await Until.Holds("the orphan has exited", () => Task.FromResult(orphan.HasExited));
        Assert.False(unrelated.HasExited);
    }

    private static Process StartWithRepositoryOn(Node node) =>
        Process.Start(
            new ProcessStartInfo("sh", ["-c", "echo started; read line"])
            {
                Environment = { ["RESTIC_REPOSITORY"] = node.PathOf("backups") },
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            }
        )!;
}
