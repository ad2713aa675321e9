using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using EndToEnd.Components;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Xunit.Abstractions;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd;

/// <summary>Real daemons show alerts in their status and send them to a program, which appends them to a file.</summary>
public sealed class AlertTests(ITestOutputHelper output) : AlertClusterTest(output)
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

    private string Messages => MessagesTo("ops");

    [LabFact]
    public async Task V7_a_failover_that_loses_writes_is_sent_and_shown_until_it_is_acknowledged()
    {
        await Nodes.FormThreeAsync();
        await RunAsync(["var", "set", Receiver("ops"), "pryvd.standby.after=30s", .. PatientSettings]);
        await StartComponentsAsync(Database);
        var home = await HomeWithStandbyAsync(Nodes);
        NodeProcesses.KillAll(home);
        var killedAt = DateTimeOffset.UtcNow;

        var loss = await AlertAsync("writes_lost");
        Assert.Equal(("critical", "instance/db/0", "pryvd data lost db/0"), (loss.Severity, loss.Subject, loss.Command));
        Assert.Matches($@"^db/0 failed over to n\d after .* Writes between .*; they may still be on {home.Name}\.$", loss.Text);

        // The interval covers the last write, and ends with the lease, rounded up to a second.
        var until = DateTimeOffset.Parse(
            $"{Regex.Match(loss.Text, " and (.*) UTC are lost").Groups[1]}Z",
            CultureInfo.InvariantCulture
        );
        Assert.InRange(until, killedAt, DateTimeOffset.FromUnixTimeSeconds((loss.SinceMs + 999) / 1000));
        await WaitAsync("the loss is sent", () => Task.FromResult(Messages.Contains(loss.Text, StringComparison.Ordinal)));

        await home.StartAsync();
        await WaitAsync($"{home.Name} is back", async () =>
            await home.TryStatusAsync() is { Quorum: true } status && status.Members.All(member => member.State == "ready")
        );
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
        await RunAsync(["var", "set", "mode=good", .. PatientSettings]);
        await StartComponentsAsync(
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

    [Fact]
    [Trait("Length", "Long")]
    public async Task V7_a_loss_of_quorum_is_reported_when_it_has_ended()
    {
        await Nodes.FormThreeAsync();
        await RunAsync(["var", "set", QuickAlerts, Receiver("ops", ", \"kinds\": [\"cluster\"]"), .. PatientSettings]);
        await StartComponentsAsync(
            "component: web\nupdate: { healthy_for: 0s }\ncommand: [sleep, infinity]\nhome: anywhere\n"
                + "constraints: [{ tag: node, is: n1 }]"
        );

        Nodes[1].Kill();
        Nodes[2].Kill();
        await AlertAsync("leased_instances_stopped");
        await WaitAsync("there was no leader for 30 s", async () =>
            DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - (await AlertAsync("no_leader")).SinceMs > 30_000
        );
        await Nodes[1].StartAsync();
        await EndsAsync("no_leader");
        await EndsAsync("leased_instances_stopped");
        Need? outage = null;
        await WaitAsync("the outage is listed", async () =>
            (outage = (await Nodes[0].StatusAsync()).Ended.FirstOrDefault(alert => alert.Code == "no_leader")) is not null
        );
        Assert.True(outage!.EndedMs - outage.SinceMs >= 25_000, $"{outage}");

        await WaitAsync("the outage is sent", () =>
            Task.FromResult(MessagesTo("ops").Contains(outage.Text, StringComparison.Ordinal))
        );
        Output.WriteLine($"{await RunAsync("status")}\n{MessagesTo("ops")}");
    }

    /// <summary>Runs for three minutes, or for PRYVD_QUIET_MINUTES.</summary>
    [LabFact("restic")]
    [Trait("Length", "Long")]
    public async Task V7_a_healthy_cluster_that_deploys_moves_and_backs_up_sends_nothing()
    {
        var minutes = double.Parse(
            Environment.GetEnvironmentVariable("PRYVD_QUIET_MINUTES") ?? "3",
            CultureInfo.InvariantCulture
        );
        await Nodes.FormThreeAsync();
        await RunAsync(["var", "set", Receiver("ops"), .. PatientSettings]);
        (await Nodes[0].Cli("backup", "setup", Nodes[0].PathOf("backups"))).Ok();
        var (clock, round) = (Stopwatch.StartNew(), 0);
        Func<Task>[] steps =
        [
            () => StartComponentsAsync($"{Database}environment: {{ ROUND: '{++round}' }}"),
            () =>
                StartComponentsAsync(
                    $"component: web\ncount: {2 + (round % 2)}\ncommand: [sleep, '{1_000_000 + round}']\nhome: anywhere\n"
                        + "update: { healthy_for: 1s }"
                ),
            () => RunJobAsync("component", "move", "db/0"),
            () => RunJobAsync("backup", "create"),
        ];
        for (var step = 0; clock.Elapsed.TotalMinutes < minutes; step++)
        {
            await steps[step % steps.Length]();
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
                try
                {
                    var db = (await nodes[0].Components.GetComponentAsync(new GetComponentRequest { Name = "db" })).Component;
                    return db.Safety?.StandbyMs > 0 ? nodes.Nodes.Single(node => node.Name == db.Instances[0].Node) : null;
                }
                catch (RpcException failure) when (failure.StatusCode == StatusCode.Unavailable)
                {
                    return null;
                }
            },
            TimeSpan.FromMinutes(3),
            TimeSpan.FromMilliseconds(250)
        );

    /// <summary>Starts a job and waits for its success, which may take longer than one command may run.</summary>
    private async Task RunJobAsync(params string[] command)
    {
        var id = (await Nodes[0].CliJson([.. command, "--detach"])).Ok().Json.GetProperty("job").GetInt64();
        Job? job = null;
        await WaitAsync($"{string.Join(' ', command)} has ended", async () =>
        {
            job = (await Nodes[0].Jobs.GetJobAsync(new GetJobRequest { Id = id })).Job;
            return job.State is "done" or "failed" or "cancelled" or "halted";
        });
        Assert.True(job!.State == "done", $"{job}");
    }
}
