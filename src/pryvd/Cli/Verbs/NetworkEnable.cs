using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NetworkEnable
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(45);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);

    public static Verb Create(GlobalOptions globals)
    {
        var range = new Option<string>("--range")
        {
            Description =
                "A private /16 range for the network's addresses (default: 10.74.0.0/16, or another one that is free on "
                + "all nodes)",
            HelpName = "RANGE",
        };
        var port = new Option<int>("--port") { Description = "UDP port on every node (default: 7411)", HelpName = "PORT" };
        var mtu = new Option<int>("--mtu") { Description = "Largest packet in the tunnel (default: 1380)", HelpName = "BYTES" };
        var yes = Flags.Yes();
        return new Verb(
            "enable",
            "Check all nodes, then turn on the private network. It encrypts traffic between instances, gives them host "
                + "names, and blocks access to their ports from outside the cluster",
            "pryvd network enable"
        )
        {
            range,
            port,
            mtu,
            yes,
        }.WithAction(globals, call => RunAsync(
                call,
                call.Value(yes),
                new NetworkSettings
                {
                    Range = call.Value(range) ?? "",
                    Port = call.Value(port),
                    Mtu = call.Value(mtu),
                }
            ));
    }

    /// <exception cref="CliException">A check failed, or some nodes do not reach each other afterwards.</exception>
    public static async Task RunAsync(Call call, bool yes, NetworkSettings? settings = null)
    {
        var plan = await NetworkChange.ApplyAsync(call, yes, new TestNetworkRequest { Enabled = true, Settings = settings });
        var startedAt = call.Terminal.Clock.GetTimestamp();
        var status = await NetworkStatus.ReadAsync(call);
        while (!IsWorking(status) && call.Terminal.Clock.GetElapsedTime(startedAt) < (call.Timeout ?? ConnectTimeout))
        {
            await Task.Delay(PollInterval, call.Terminal.Clock, call.Stop);
            status = await NetworkStatus.ReadAsync(call);
        }

        if (!IsWorking(status))
        {
            Report.Errors(call.Terminal, NetworkText.Problems(status));
            throw CliException.Failed(
                "The private network is on, but not all nodes reach each other through it.",
                "fix the problems and check with 'pryvd network status', or turn the network off with 'pryvd network disable'"
            );
        }

        call.Output.Print(
            NetworkText.ToJson(plan),
            $"The private network is {(plan.Changes ? "on" : "already on")}: {NetworkText.Describe(plan.Settings)}.",
            "Components are reachable as NAME.internal; 'pryvd network status' lists the names."
        );
    }

    private static bool IsWorking(GetNetworkReply status) => status.Enabled && !NetworkText.Problems(status).Any();
}
