using System.Diagnostics;
using System.Globalization;
using EndToEnd.Components;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryv.V1;
using Xunit.Abstractions;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd;

/// <summary>Real daemons show alerts in their status and send them to a program, which appends them to a file.</summary>
public sealed class AlertTests(ITestOutputHelper output) : ClusterTest(output)
{
    /// <summary>A component that writes continuously, and never runs on the first node.</summary>
    public const string Database = """
        component: db
        command: [sh, -c, 'while :; do date >>"$PRYVD_DATA/rows"; sleep 1; done']
        constraints: [{ tag: node, not: n1 }]
        home: standby
        standby: 5s
        update: { healthy_for: 1s }

        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private string Messages => File.Exists(Nodes[0].PathOf("messages")) ? File.ReadAllText(Nodes[0].PathOf("messages")) : "";

    [LabFact("rsync")]
    public async Task V7_a_failover_that_loses_writes_is_sent_and_shown_until_it_is_acknowledged()
    {
        await Nodes.FormThreeAsync();
        await AddReceiverAsync("pryvd.standby.after=5s");
        await ApplyAsync(Database);
        var home = await HomeWithStandbyAsync(Nodes);
        NodeProcesses.KillAll(home);

        var loss = await AlertAsync("writes_lost");
        Assert.Equal(("critical", "instance/db/0", "pryvd data list db"), (loss.Severity, loss.Subject, loss.Command));
        Assert.Matches($@"^db/0 failed over to n\d after .* Writes between .*; they may still be on {home.Name}\.$", loss.Text);
        await Until.Holds(
            "the loss is sent",
            () => Task.FromResult(Messages.Contains(loss.Text, StringComparison.Ordinal)),
            Timeout
        );

        await home.StartAsync();
        await Nodes.VotersAsync(3);
        Assert.Contains(loss.Text, (await Nodes[0].Cli("alert", "list")).Ok().Out, StringComparison.Ordinal);
        Output.WriteLine($"{(await Nodes[0].Cli("status")).Ok().Out}\n{Messages}");
        (await home.Cli("alert", "acknowledge", "web/0")).Refused(4, "no data loss or ended incident for 'web/0'");
        Assert.Contains(loss.Text, (await home.Cli("alert", "acknowledge", "db/0")).Ok().Out, StringComparison.Ordinal);
        await EndsAsync("writes_lost");
        Assert.Contains(
            $"ended writes_lost: {loss.Text}",
            (await Nodes[0].Cli("alert", "list", "--all")).Ok().Out,
            StringComparison.Ordinal
        );
        await Nodes.SameDigestAsync();
    }

    [LabFact("restic")]
    public async Task V7_a_rejected_reload_and_an_untested_restore_are_shown_until_they_are_fixed()
    {
        await Nodes.FormOneAsync();
        (await Nodes[0].Cli("var", "set", "mode=good")).Ok();
        await ApplyAsync(
            """
            component: web
            command: [sleep, infinity]
            files:
              - path: web.conf
                template: '{{ var.mode }}'
                on_change: { command: [grep, -q, good, "${PRYVD_FILES}/web.conf"] }
            update: { healthy_for: 1s }
            """
        );

        (await Nodes[0].Cli("var", "set", "mode=bad")).Ok();
        Assert.Equal("instance/web/0", (await AlertAsync("reload_failed")).Subject);
        (await Nodes[0].Cli("var", "set", "mode=good")).Ok();
        await EndsAsync("reload_failed");

        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"))).Ok();
        (await Nodes[0].Cli("backup", "create", "web/0", "--timeout", "2m")).Ok();
        var command = (await AlertAsync("restore_untested")).Command;
        Assert.Contains("(untested)", (await Nodes[0].Cli("component", "list")).Ok().Out, StringComparison.Ordinal);
        (await Nodes[0].Cli([.. command.Split(' ').Skip(1), "--timeout", "2m"])).Ok();
        await EndsAsync("restore_untested");
        Assert.Contains("(tested ", (await Nodes[0].Cli("component", "list")).Ok().Out, StringComparison.Ordinal);
    }

    /// <summary>Runs for ten minutes, or for PRYVD_QUIET_MINUTES.</summary>
    [LabFact("rsync", "restic")]
    [Trait("Length", "Long")]
    public async Task V7_a_healthy_cluster_that_deploys_moves_and_backs_up_sends_nothing()
    {
        var minutes = double.Parse(
            Environment.GetEnvironmentVariable("PRYVD_QUIET_MINUTES") ?? "10",
            CultureInfo.InvariantCulture
        );
        await Nodes.FormThreeAsync();

        // The advice to raise the election timeout depends on the load of the machine.
        await AddReceiverAsync("pryvd.raft.election_ms=5000", "pryvd.dead_timeout_ms=20000");
        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"))).Ok();
        var (clock, round) = (Stopwatch.StartNew(), 0);
        while (clock.Elapsed.TotalMinutes < minutes)
        {
            await ApplyAsync($"{Database}environment: {{ ROUND: '{++round}' }}");
            await ApplyAsync(
                $"component: web\ncount: {2 + (round % 2)}\ncommand: [sleep, '{1_000_000 + round}']\nhome: anywhere\n"
                    + "update: { healthy_for: 1s }"
            );
            (await Nodes[0].Cli("component", "move", "db/0", "--timeout", "2m")).Ok();
            (await Nodes[0].Cli("backup", "create", "--timeout", "2m")).Ok();
            Assert.Equal("", Messages);
        }

        Measured($"{round} rounds", clock.Elapsed);
        var status = await Nodes[0].StatusAsync();
        Assert.Empty(status.Ended);
        (await Nodes[0].Cli("notify", "test", "ops")).Ok();
        Assert.StartsWith("This is a test", Messages, StringComparison.Ordinal);
    }

    /// <summary>Waits until db/0 has a complete standby, and returns the node that runs it.</summary>
    public static Task<Node> HomeWithStandbyAsync(TestCluster nodes) =>
        Until.Found(
            "db/0 has a standby",
            async () =>
            {
                var db = (await nodes[0].Components.GetComponentAsync(new GetComponentRequest { Name = "db" })).Component;
                return db.Safety?.StandbyMs > 0 ? nodes.Nodes.Single(node => node.Name == db.Instances[0].Node) : null;
            },
            Timeout
        );

    private async Task AddReceiverAsync(params string[] settings)
    {
        var receiver = $$"""{"command": ["/bin/sh", "-c", "echo \"$1\" >>{{Nodes[0].PathOf("messages")}}", "sh"]}""";
        (await Nodes[0].Cli(["var", "set", $"pryvd.notify.ops={receiver}", "pryvd.hold_ms=10000", .. settings])).Ok();
    }

    private async Task ApplyAsync(string yaml)
    {
        var file = Nodes[0].PathOf("component.yaml");
        await File.WriteAllTextAsync(file, yaml);
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "2m")).Ok();
    }

    private Task<Need> AlertAsync(string code) =>
        Until.Found(
            $"the status shows {code}",
            async () => (await Nodes[0].StatusAsync()).Needs.FirstOrDefault(alert => alert.Code == code),
            Timeout
        );

    private Task<TimeSpan> EndsAsync(string code) =>
        Until.Holds($"{code} ends", async () => (await Nodes[0].StatusAsync()).Needs.All(alert => alert.Code != code), Timeout);
}
