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

    [Fact]
    public async Task A_scheduled_service_shares_the_data_of_its_project_follows_it_and_never_restarts_it()
    {
        const string Project = """
            component: site
            home: move
            update: { healthy_for: 0s }
            parts:
              web: { command: [sh, -c, 'echo start >>"$PRYVD_DATA/starts"; exec sleep 10000'], data: files }
              cron: { command: [sh, -c, 'cd "$PRYVD_DATA"; echo "$PRYVD_NODE" >>runs; [ ! -e broken ]'], data: files, schedule: "@yearly" }
            """;
        await Nodes.FormThreeAsync();
        Task<CommandResult> RunAsync(params string[] words) => Nodes[0].Cli([.. words, "--timeout", "60s"]);
        async Task<string> InAsync(string script) =>
            (
                await PryvdProgram.RunAsync([
                    "--socket",
                    Nodes[0].Socket,
                    "exec",
                    "site/web",
                    "sh",
                    "-c",
                    $"cd $PRYVD_DATA; {script}",
                ])
            )
                .Ok()
                .Out;
        await File.WriteAllTextAsync(Nodes[0].PathOf("site.yaml"), Project);
        (await RunAsync("component", "apply", Nodes[0].PathOf("site.yaml"), "--yes")).Ok();
        var first = (await InAsync("echo $PRYVD_NODE")).Trim();

        await InAsync("test ! -e runs && touch broken");
        (await RunAsync("component", "trigger", "site/cron")).Refused(1, "exited with code 1");
        Assert.Contains("run_failed", (await RunAsync("status", "-o", "json")).Out, StringComparison.Ordinal);
        Assert.Matches(@"site/web +healthy.*\nsite/cron +scheduled.*its last run failed", (await RunAsync("ps")).Ok().Out);
        await InAsync("rm broken");
        (await RunAsync("component", "trigger", "site/cron")).Ok();
        Assert.DoesNotContain("run_failed", (await RunAsync("status", "-o", "json")).Out, StringComparison.Ordinal);
        Assert.Equal("start\n", await InAsync("cat starts"));

        var second = Nodes.Nodes.First(node => node.Name != first).Name;
        (await RunAsync("component", "move", "site", "--to", second, "--yes")).Ok();
        (await RunAsync("component", "trigger", "site/cron")).Ok();

        Assert.Equal($"{first}\n{first}\n{second}\n", await InAsync("cat runs"));
        Assert.Matches("(?s)site/0/cron[^\n]*next.*done.*done.*failed", (await RunAsync("component", "show", "site")).Ok().Out);
        (await RunAsync("component", "trigger", "site/web")).Refused(5, "has no schedule");
    }
}
