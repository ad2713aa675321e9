using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class MaintenanceSet
{
    private static readonly TimeSpan DefaultLength = TimeSpan.FromHours(2);

    public static Verb Create(GlobalOptions globals)
    {
        var day = new Argument<string>("DAY") { Description = "The weekday, such as sun" };
        var time = new Argument<string>("TIME") { Description = "When the window opens, such as 03:00" };
        var zone = new Option<string>("--zone")
        {
            Description = "The time zone, such as Europe/Zurich [default: UTC]",
            HelpName = "ZONE",
        };
        var length = Flags.Duration("--for", "How long the window is open; no further node starts afterwards [default: 2h]");
        var yes = Flags.Yes();
        return new Verb(
            "set",
            "Set the weekly window in which the cluster installs security updates, reboots where needed, updates images and rebalances",
            "pryvd maintenance set sun 03:00 --zone Europe/Zurich",
            "pryvd maintenance set tue 22:30 --for 4h"
        )
        {
            day,
            time,
            zone,
            length,
            yes,
        }.WithAction(globals, async call =>
        {
            var nowMs = call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds();
            var window = Parse(
                call.Value(day),
                call.Value(time),
                call.Value(length) ?? DefaultLength,
                call.Value(zone) ?? "UTC",
                nowMs
            );
            var status = await MaintenanceShow.ReadAsync(call);
            var isOpen = window.OpenSince(nowMs) is not null;
            await ComponentChange.Announce(
                call,
                call.Value(yes),
                $"The machines will be updated and, where needed, rebooted on {window.Describe()}{(isOpen ? ", beginning now" : "")}. "
                    + MaintenanceText.DescribeOutages(status)
            );
            var assignment = new VarAssignment
            {
                Key = MaintenanceWindow.Key,
                Json = JsonValue.Create(window.Format()).ToJsonString(),
            };
            await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { assignment } });
            (status.Window, status.NextMs) = (window.Format(), window.NextOpening(nowMs) ?? 0);
            call.Output.Print(
                MaintenanceText.ToJson(status),
                $"The window {(isOpen ? "is open now, and opens again" : "opens")} at {call.Output.Time(status.NextMs)}. 'pryvd maintenance show' shows each run's result."
            );
        });
    }

    private static MaintenanceWindow Parse(string day, string time, TimeSpan length, string zone, long nowMs)
    {
        if (MaintenanceWindow.ParseDay(day) is null || MaintenanceWindow.ParseTime(time) is null)
        {
            throw CliException.Usage(
                $"'{Visible.Sanitize($"{day} {time}")}' is not a weekday with a time.",
                "write it as in: sun 03:00"
            );
        }

        if (length < TimeSpan.FromMinutes(1) || length > TimeSpan.FromDays(1))
        {
            throw CliException.Usage("A window is open for one minute to one day.", "write, for example, --for 2h");
        }

        var window = MaintenanceWindow.Parse($"{day} {time} {Quantities.Time((int)length.TotalMilliseconds)} {zone}");
        return window?.NextOpening(nowMs) is not null
            ? window
            : throw CliException.Usage(
                $"'{Visible.Sanitize(zone)}' is not a known time zone.",
                "use a name such as Europe/Zurich"
            );
    }
}
