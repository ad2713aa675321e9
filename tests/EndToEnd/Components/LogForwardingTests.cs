using System.Diagnostics;
using System.Globalization;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>V3: a collector sends the lines of a counting instance to a real rsyslog.</summary>
[Trait("Category", "Net")]
public sealed class LogForwardingTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Counted = "user n1 counter/0 stdout ";
    private const int LinesPerStep = 200;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private string Received => Nodes[0].PathOf("received");

    [LabFact("ip", "nft", "rsyslogd")]
    [Trait("requirement", "V3")]
    public async Task V3_rsyslog_receives_every_line_through_restarts_of_either_side()
    {
        var habitat = Own(new LabNetwork(1)).Habitats[0];
        var settings = new Dictionary<string, string>
        {
            ["PRYVD_DUTIES"] = "manager,worker,logs",
            ["PRYVD_LOGS_TO"] = "syslog://127.0.0.1",
        };
        await Nodes.FormAsync(habitat with { Environment = settings });
        var node = Nodes[0];
        using var first = await StartRsyslogAsync();
        const string script = "i=0; while :; do echo $i; i=$((i+1)); sleep 0.01; done";
        await File.WriteAllTextAsync(node.PathOf("counter.yaml"), $"component: counter\ncommand: [sh, -c, '{script}']");
        (await node.Cli("component", "apply", node.PathOf("counter.yaml"), "--yes", "--detach")).Ok();
        await AssertContinuesAsync();

        Signals.Send(first, Signals.Terminate);
        await first.WaitForExitAsync().WaitAsync(Timeout);
        await UntilAlertAsync(isRaised: true);

        // The collector has lines that it could not deliver when it dies.
        node.Kill();
        using var second = await StartRsyslogAsync();
        await node.StartAsync();
        await AssertContinuesAsync();
        await UntilAlertAsync(isRaised: false);

        await node.TerminateAsync();
        await node.StartAsync();
        await AssertContinuesAsync();
        Assert.Contains(await File.ReadAllLinesAsync(Received), line =>
            line.StartsWith("authpriv n1 pryvd audit ", StringComparison.Ordinal)
        );
    }

    /// <summary>Waits for lines that are written from now on, and requires all earlier ones.</summary>
    private async Task AssertContinuesAsync()
    {
        var latest = await Until.Found("the counter runs", async () =>
            (await Nodes[0].Cli("logs", "counter", "-n", "1")).Out.Trim().Split(' ')[^1] is [>= '0' and <= '9', ..] text
                ? text
                : null
        );
        var wanted = int.Parse(latest, CultureInfo.InvariantCulture) + LinesPerStep;
        await Until.Holds($"line {wanted} arrives", async () => (await NumbersAsync()).Contains($"{wanted}"), Timeout);
        var numbers = await NumbersAsync();
        Assert.Empty(Enumerable.Range(0, wanted).Select(number => $"{number}").Except(numbers));
        Output.WriteLine($"{numbers.Count} lines have arrived, {numbers.Count - numbers.Distinct().Count()} of them again");
    }

    private async Task<List<string>> NumbersAsync() =>
        [
            .. (File.Exists(Received) ? await File.ReadAllLinesAsync(Received) : [])
                .Where(line => line.StartsWith(Counted, StringComparison.Ordinal))
                .Select(line => line[Counted.Length..]),
        ];

    private Task<TimeSpan> UntilAlertAsync(bool isRaised) =>
        Until.Holds(
            isRaised ? "the outage has an alert" : "the alert ends",
            async () =>
                (await Nodes[0].CliJson("alert", "list")).Out.Contains("log_collection_failed", StringComparison.Ordinal)
                == isRaised,
            Timeout
        );

    /// <summary>The cluster ends it with all other processes that use its folder.</summary>
    private async Task<Process> StartRsyslogAsync()
    {
        var (node, configuration) = (Nodes[0], Nodes[0].PathOf("rsyslog.conf"));
        await File.WriteAllTextAsync(
            configuration,
            $"""
            module(load="imtcp")
            input(type="imtcp" address="127.0.0.1" port="514")
            template(name="line" type="string" string="%syslogfacility-text% %hostname% %app-name% %msgid% %msg%\n")
            action(type="omfile" file="{Received}" template="line")
            """
        );
        return Process.Start(
            node.Habitat.CommandPrefix[0],
            [.. node.Habitat.CommandPrefix.Skip(1), "rsyslogd", "-n", "-iNONE", "-f", configuration]
        );
    }
}
