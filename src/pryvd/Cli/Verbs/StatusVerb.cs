using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class StatusVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        // --stale has no effect, because the status always comes from the local node. The flag is accepted for scripts that pass
        // it to every read command.
        var stale = Flags.Stale();
        return new Verb(
            "status",
            "Show the cluster's status, as this node sees it",
            "pryvd status",
            "pryvd status -o json",
            "watch -n 1 pryvd status"
        )
        {
            stale,
        }.WithAction(globals, async call =>
        {
            var status = await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
            if (call.Output.IsJson)
            {
                call.Output.Print(StatusJson.Create(status));
            }
            else
            {
                new StatusPage(call.Terminal).Print(status);
            }
        });
    }
}
