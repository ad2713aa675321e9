using Pryv.V1;
using Pryvd.Model;

namespace Pryvd.Cli.Formatting;

/// <summary>Formats alerts for the terminal.</summary>
internal static class AlertText
{
    public static bool IsCritical(Need alert) => alert.Severity == "critical";

    /// <summary>Returns the name of the object that the alert is about, without the type prefix before the slash.</summary>
    public static string Name(Need alert) => alert.Subject[(alert.Subject.IndexOf('/', StringComparison.Ordinal) + 1)..];

    /// <summary>Returns the detail lines of an alert: its effect, its start time and the suggested command.</summary>
    public static IEnumerable<string> Details(Need alert, TimeZoneInfo zone)
    {
        if (alert.Effect.Length > 0)
        {
            yield return alert.SinceMs > 0 ? $"{alert.Effect} Since {Times.Local(alert.SinceMs, zone)}." : alert.Effect;
        }

        if (alert.Command.Length > 0)
        {
            var acknowledge = alert is { Loss: true, Subject.Length: > 0 } ? $", then pryvd alert acknowledge {Name(alert)}" : "";
            yield return $"Next: {alert.Command}{acknowledge}";
        }
    }

    /// <summary>Formats the start and end time of an alert that has ended.</summary>
    public static string Period(Need incident, TimeZoneInfo zone)
    {
        var start = Times.Local(incident.SinceMs, zone);
        return incident switch
        {
            { Loss: true } => $"{start}, acknowledged {Times.Local(incident.EndedMs, zone)}",
            { EndedMs: 0 } => $"{start}, until a moment ago",
            _ => $"{start}, for {Age.Format(incident.EndedMs - incident.SinceMs)}",
        };
    }
}
