using System.Diagnostics;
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

    private string FileOf(string receiver) => Nodes[0].PathOf($"messages-{receiver}");

    private async Task<Need?> FindAsync(string code, string? subject)
    {
        var status = await Nodes[0]
            .Cluster.GetStatusAsync(new StatusRequest { AllAlerts = true }, deadline: DateTime.UtcNow + Until.DefaultTimeout);
        return status.Needs.FirstOrDefault(alert => alert.Code == code && (subject is null || alert.Subject == subject));
    }
}
