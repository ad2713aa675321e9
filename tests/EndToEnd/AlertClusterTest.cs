using System.Diagnostics;
using System.Text.RegularExpressions;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Xunit.Abstractions;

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

    protected async Task<Need> AlertAsync(string code, string? subject = null)
    {
        Need? alert = null;
        await WaitAsync($"the status shows {code}", async () => (alert = await FindAsync(code, subject)) is not null);
        return alert!;
    }

    protected Task EndsAsync(string code, string? subject = null) =>
        WaitAsync($"{code} has ended", async () => await FindAsync(code, subject) is null);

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
        RunAsync(["var", "set", .. alerts.Select(alert => Receiver(alert.Receiver, alert.Filter))]);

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
        var resolved = $@"RESOLVED\n(- .*\n)*- (.* of )?(job )?{Regex.Escape(expected.Name)}, after ";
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

    private string FileOf(string receiver) => Nodes[0].PathOf($"messages-{receiver}");

    private async Task<Need?> FindAsync(string code, string? subject)
    {
        var status = await Nodes[0]
            .Cluster.GetStatusAsync(new StatusRequest { AllAlerts = true }, deadline: DateTime.UtcNow + Until.DefaultTimeout);
        return status.Needs.FirstOrDefault(alert => alert.Code == code && (subject is null || alert.Subject == subject));
    }

    /// <summary>An alert that a test causes and fixes.</summary>
    protected sealed record ExpectedAlert(string Code, string Kind, string Subject)
    {
        public Func<Task> Cause { get; init; } = () => Task.CompletedTask;

        public Func<Task> Fix { get; init; } = () => Task.CompletedTask;

        public string Name => Subject.Split('/', 2)[1];

        public string Receiver => Code.Replace('_', '-');

        public string Filter =>
            Subject.Split('/') is ["instance" or "component", var component, ..]
                ? $", \"kinds\": [\"{Kind}\"], \"components\": [\"{component}\"]"
                : $", \"kinds\": [\"{Kind}\"]";
    }
}
