using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class AlertList
{
    public static Verb Create(GlobalOptions globals)
    {
        var all = new Option<bool>("--all") { Description = "Also list the alerts that ended within the last 30 days" };
        return new Verb(
            "list",
            "List the alerts, the most severe first, each with its impact and a suggested command",
            "pryvd alert list",
            "pryvd alert list --all -o json"
        )
        {
            all,
        }.WithAction(globals, async call =>
        {
            var request = new StatusRequest { AllAlerts = true };
            var status = await call.Once(options => call.Daemon.Cluster.GetStatusAsync(request, options));
            IReadOnlyList<Need> ended = call.Value(all) ? status.Ended : [];
            var lines = new List<string>();
            foreach (var alert in status.Needs)
            {
                lines.Add($"{alert.Severity} {alert.Code}: {alert.Text}");
                lines.AddRange(AlertText.Details(alert, call.Terminal.Zone).Select(line => $"    {line}"));
            }

            if (lines.Count == 0)
            {
                lines.Add("No alerts are active.");
            }

            foreach (var incident in ended)
            {
                lines.Add($"ended {incident.Code}: {incident.Text}");
                lines.Add($"    {AlertText.Period(incident, call.Terminal.Zone)}");
            }

            var json = new JsonObject
            {
                ["alerts"] = JsonText.Array(status.Needs, StatusJson.Alert),
                ["ended_alerts"] = JsonText.Array(ended, StatusJson.Alert),
            };
            call.Output.Print(json, [.. lines]);
        });
    }
}
