using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class MaintenanceOff
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb(
            "off",
            "Remove the maintenance window. A run finishes its current node or project",
            "pryvd maintenance off"
        ).WithAction(globals, async call =>
        {
            var status = await MaintenanceShow.ReadAsync(call);
            if (status.Window.Length > 0)
            {
                var request = new DeleteVarRequest { Key = MaintenanceWindow.Key, Scope = ScopeText.Default };
                await call.Write(request, options => call.Daemon.Vars.DeleteVarAsync(request, options));
            }

            (status.Window, status.NextMs) = ("", 0);
            call.Output.Print(
                MaintenanceText.ToJson(status),
                "The cluster has no maintenance window, and updates nothing by itself."
            );
        });
}
