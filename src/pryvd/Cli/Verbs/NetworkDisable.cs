using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NetworkDisable
{
    public static Verb Create(GlobalOptions globals)
    {
        var yes = Flags.Yes();
        return new Verb("disable", "Turn the private network off, which opens the ports of instances", "pryvd network disable")
        {
            yes,
        }.WithAction(globals, async call =>
        {
            var plan = await NetworkChange.ApplyAsync(call, call.Value(yes), new TestNetworkRequest());
            call.Output.Print(NetworkText.ToJson(plan), $"The private network is {(plan.Changes ? "off" : "already off")}.");
        });
    }
}
