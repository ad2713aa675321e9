using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R1: a component that runs once.</summary>
public sealed class OnceTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    [Trait("requirement", "R1")]
    public async Task R1_a_run_once_component_stays_done_until_it_is_restarted()
    {
        await Nodes.FormOneAsync();
        var file = Nodes[0].PathOf("job.yaml");
        await File.WriteAllTextAsync(
            file,
            "component: job\nrun: once\ncommand: [/bin/sh, -c, 'echo ran >>\"$PRYVD_DATA/ran\"; exit $(($(wc -l <\"$PRYVD_DATA/ran\") % 2))']\nrestart: { first_delay: 10ms }\n"
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "40s")).Ok();
        await Until.Holds("it has failed once and is done", async () =>
            (await Nodes[0].Cli("component", "list")).Ok().Out.Contains("done    1/1", StringComparison.Ordinal)
        );
        Assert.Equal(2, Runs());

        Assert.Equal(0, await Nodes[0].TerminateAsync());
        await Nodes[0].StartAsync();
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "40s")).Ok();
        Assert.Equal(2, Runs());

        (await Nodes[0].Cli("component", "restart", "job")).Ok();
        await Until.Holds("it has run again", () => Task.FromResult(Runs() == 4));
    }

    private int Runs() => File.ReadAllLines(Path.Combine(Nodes[0].DataDir, "homes/job/0/ran")).Length;
}
