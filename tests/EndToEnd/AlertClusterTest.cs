using System.Diagnostics;
using System.Text.RegularExpressions;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Xunit.Abstractions;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd;

/// <summary>Base class of tests that read alerts on the first node, and at receivers that append messages to files.</summary>
public abstract class AlertClusterTest(ITestOutputHelper output) : ClusterTest(output)
{
    /// <summary>Timeouts with which a busy machine causes no election, no dead node and no advice about either.</summary>
    public static readonly string[] PatientSettings =
    [
        "pryvd.raft.election_ms=3000",
        "pryvd.dead_timeout_ms=20000",
        "pryvd.hold_ms=20000",
    ];

    /// <summary>Shortens all waiting times of notifications to a tenth. AlertTests uses the defaults.</summary>
    public const string QuickAlerts = "pryvd.alerts.after=6s";

    protected const string Idle = "command: [sleep, infinity]";

    /// <summary>An alert is sent after a minute, and a receiver that has just had messages waits several minutes more.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    /// <summary>The first calls to a daemon that has just started can exceed the default timeout on a busy machine.</summary>
    private const string CallTimeout = "40s";

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    /// <summary>Runs a command on the first node, and requires that it succeeds.</summary>
    protected async Task<string> RunAsync(params string[] arguments) =>
        (await Nodes[0].Cli([.. arguments, "--timeout", CallTimeout])).Ok().Out;

    protected async Task ApplyAsync(string yaml, params string[] more) =>
        (await Nodes[0].CliWithInput(yaml, ["component", "apply", "-", "--yes", "--timeout", CallTimeout, .. more])).Ok();

    /// <summary>Applies components and waits until they are healthy, which may take longer than one command may run.</summary>
    protected async Task StartComponentsAsync(params string[] files)
    {
        await ApplyAsync(string.Join("\n---\n", files), "--detach");
        await WaitAsync("all components are healthy", async () =>
        {
            var all = (await Nodes[0].Components.ListComponentsAsync(new ListComponentsRequest())).Components;
            return all.All(component =>
                component.Update is not { State.Length: > 0 }
                && component.Instances.Count > 0
                && component.Instances.All(instance => instance.State is "healthy" or "scheduled")
            );
        });
    }

    /// <param name="filter">Further keys of the receiver's setting, each preceded by a comma.</param>
    protected string Receiver(string name, string filter = "") =>
        $$"""pryvd.notify.{{name}}={"command": ["/bin/sh", "-c", "printf '%s\\n' \"$1\" >>{{FileOf(name)}}", "sh"]{{filter}}}""";

    protected string MessagesTo(string receiver) => File.Exists(FileOf(receiver)) ? File.ReadAllText(FileOf(receiver)) : "";

    /// <param name="on">The node whose status is read. The default is the first node.</param>
    protected async Task<Need> AlertAsync(string code, string? subject = null, Node? on = null)
    {
        Need? alert = null;
        await WaitAsync($"the status shows {code}", async () => (alert = await FindAsync(code, subject, on)) is not null);
        Output.WriteLine($"  {alert!.Severity}: {alert.Text} {alert.Effect} Next: {alert.Command}");
        await RequireAcceptedAsync(alert.Command, on ?? Nodes.Running.First());
        return alert;
    }

    /// <summary>The command may fail for the reason of the alert, but not for its usage. One that changes something is only parsed.</summary>
    public static async Task RequireAcceptedAsync(string command, Node node)
    {
        if (command.Split(' ') is not ["pryvd", .. var words])
        {
            return;
        }

        string[] reading = ["status", "list", "show", "explain", "history", "logs", "lost", "peers", "render", "get", "traffic"];
        var result = await node.Cli(
            words.Take(2).Intersect(reading).Any() ? [.. words, "--timeout", "3s"] : [.. words, "--help"]
        );
        Assert.True(result.ExitCode != 2, $"{result}");
    }

    protected Task EndsAsync(string code, string? subject = null, Node? on = null) =>
        WaitAsync($"{code} has ended", async () => await FindAsync(code, subject, on) is null);

    /// <summary>Waits for a condition. A call that fails during an election is repeated.</summary>
    protected async Task WaitAsync(string what, Func<Task<bool>> condition)
    {
        await Until.Holds(
            what,
            async () =>
            {
                try
                {
                    return await condition();
                }
                catch (RpcException failure) when (failure.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded)
                {
                    return false;
                }
            },
            Timeout,
            Interval
        );
        Output.WriteLine($"{_clock.Elapsed.TotalSeconds:F0} s: {what}");
    }

    /// <summary>Gives each alert a receiver of its own, so that its messages do not wait for those of the others.</summary>
    protected Task AddReceiversAsync(IEnumerable<ExpectedAlert> alerts) =>
        RunAsync(["var", "set", QuickAlerts, .. alerts.Select(alert => Receiver(alert.Receiver, alert.Filter))]);

    /// <summary>Waits until the status shows an alert, and until its receiver has been told.</summary>
    protected async Task SeeSentAsync(ExpectedAlert expected)
    {
        var alert = await AlertAsync(expected.Code, expected.Subject);
        await WaitAsync($"{expected.Code} is sent: {alert.Text}", async () =>
            await FindAsync(expected.Code, expected.Subject) is { } now
            && MessagesTo(expected.Receiver).Contains(now.Effect, StringComparison.Ordinal)
        );
    }

    /// <summary>Waits until an alert has left the status, and until its receiver has been told.</summary>
    protected async Task SeeResolvedAsync(ExpectedAlert expected)
    {
        await EndsAsync(expected.Code, expected.Subject);
        var resolved = $@"RESOLVED\n(- .*\n)*- (.* )?{Regex.Escape(expected.Name)}, after ";
        await WaitAsync($"the end of {expected.Code} is sent", () =>
            Task.FromResult(Regex.IsMatch(MessagesTo(expected.Receiver), resolved))
        );
    }

    /// <summary>Follows all alerts at the same time. A failure of one does not hide the results of the others.</summary>
    protected async Task FollowAsync(params ExpectedAlert[] alerts)
    {
        await AddReceiversAsync(alerts);
        await Task.WhenAll(
            alerts.Select(async alert =>
            {
                try
                {
                    await alert.Cause();
                    await SeeSentAsync(alert);
                    await alert.Fix();
                    await SeeResolvedAsync(alert);
                }
                catch (Exception failure)
                {
                    Output.WriteLine($"{alert.Code}: {failure.Message}\n{MessagesTo(alert.Receiver)}");
                    Output.WriteLine((await Nodes[0].Cli("alert", "list", "--all")).Out);
                    throw;
                }
            })
        );
    }

    /// <summary>
    /// Causes all alerts, and fixes them in order after all have been sent. Alerts of one kind then share their messages, which
    /// keeps the growing delay between messages short.
    /// </summary>
    protected async Task FollowTogetherAsync(params ExpectedAlert[] alerts)
    {
        foreach (var alert in alerts)
        {
            await alert.Cause();
        }

        await Task.WhenAll(alerts.Select(alert => AlertAsync(alert.Code, alert.Subject)));
        await AddReceiversAsync(alerts);
        await Task.WhenAll(alerts.Select(SeeSentAsync));
        foreach (var alert in alerts)
        {
            await alert.Fix();
        }

        await Task.WhenAll(alerts.Select(SeeResolvedAsync));
    }

    /// <summary>Starts all nodes that were added, and forms a cluster in which only the first node votes.</summary>
    protected async Task FormWithObserversAsync()
    {
        await Task.WhenAll(Nodes.Nodes.Select(node => node.StartAsync()));
        await Nodes.InitAsync();
        await RunAsync(["var", "set", .. PatientSettings]);
        foreach (var node in Nodes.Nodes.Skip(1))
        {
            await JoinAsync(node, "observer");
        }
    }

    protected async Task JoinAsync(Node node, string role) =>
        (await node.JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0], "--role", role), "--timeout", "90s")).Ok();

    /// <summary>Returns the file of a component that counts as healthy as soon as it runs.</summary>
    protected static string Component(string name, string keys) => $"component: {name}\nupdate: {{ healthy_for: 0s }}\n{keys}";

    protected static string On(string node) => $"constraints: [{{ tag: node, is: {node} }}]";

    private string FileOf(string receiver) => Nodes[0].PathOf($"messages-{receiver}");

    private async Task<Need?> FindAsync(string code, string? subject, Node? on = null)
    {
        var status = await (on ?? Nodes[0]).Cluster.GetStatusAsync(
            new StatusRequest { AllAlerts = true },
            deadline: DateTime.UtcNow + Until.DefaultTimeout
        );
        return status.Needs.FirstOrDefault(alert => alert.Code == code && (subject is null || alert.Subject == subject));
    }

    /// <summary>An alert that a test causes and fixes.</summary>
    protected sealed record ExpectedAlert(string Code, string Kind, string Subject)
    {
        public Func<Task> Cause { get; init; } = () => Task.CompletedTask;

        public Func<Task> Fix { get; init; } = () => Task.CompletedTask;

        /// <summary>If set, the receiver of an alert about a node gets only the alerts that affect this component.</summary>
        public string? Affects { get; init; }

        public string Name => Subject.Split('/', 2)[1];

        public string Receiver => Code.Replace('_', '-');

        public string Filter =>
            (Affects ?? ComponentInSubject) is { } component
                ? $", \"kinds\": [\"{Kind}\"], \"components\": [\"{component}\"]"
                : $", \"kinds\": [\"{Kind}\"]";

        private string? ComponentInSubject => Subject.Split('/') is ["instance" or "component", var name, ..] ? name : null;
    }
}
