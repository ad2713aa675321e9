using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class RaftStatus
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb("status", "Show the term, the indexes and the timers, as this node sees them", "pryvd raft status").WithAction(
            globals,
            async call =>
            {
                var status = await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
                if (call.Output.IsJson)
                {
                    call.Output.Print(StatusJson.Raft(status));
                }
                else
                {
                    new RaftPage(call.Terminal).Print(status);
                }
            }
        );
}
