using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class MaintenanceShow
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb("show", "Show the maintenance window with its next and its last run", "pryvd maintenance show").WithAction(
            globals,
            async call =>
            {
                var status = await ReadAsync(call);
                call.Output.Print(
                    MaintenanceText.ToJson(status),
                    [.. MaintenanceText.Describe(status, call.Terminal.Zone).Select(line => Visible.Sanitize(line))]
                );
            }
        );

    public static async Task<MaintenanceStatus> ReadAsync(Call call)
    {
        // The status is the node's own view. A normal read first brings that node up to date.
        await Pages.All(call, new ListVarsRequest { Scope = ScopeText.Default, Prefix = Model.MaintenanceWindow.Key });
        var status = await call.Read(options =>
            call.Daemon.Cluster.GetStatusAsync(new StatusRequest { RebootOutages = true }, options)
        );
        return status.Maintenance
            ?? throw CliException.Failed(
                "The node does not show its maintenance window.",
                "use pryvd 0.10 or later on the nodes, and a credential for the whole cluster"
            );
    }
}
