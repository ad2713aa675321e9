using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Turns the health check of a service into a check of a component.</summary>
internal static class ServiceHealth
{
    private const string DefaultDuration = "30s";
    private const int MinMs = 100;

    /// <summary>Writes the service's health check.</summary>
    /// <param name="convertArgument">Converts a command argument to component file syntax.</param>
    /// <returns>Whether a check was written.</returns>
    public static bool Write(Service service, Func<string, string> convertArgument, ComponentFileWriter component)
    {
        var health = service.Keys.Child("healthcheck");
        var command = Command(health);
        if (!health.Exists || health.IsTrue("disable") || command is null)
        {
            return false;
        }

        if (command.Count == 0)
        {
            service.Keys.NoteUnsupported("healthcheck", "healthcheck.test");
            return false;
        }

        component.Group("checks", () => component.Item(() =>
            {
                component.Add("command", [.. command.Select(convertArgument)]);
                component.Add("every", Time(health, "interval", MinMs, SpecLimits.WeekMs) ?? DefaultDuration);
                component.Add("timeout", Time(health, "timeout", MinMs, SpecLimits.DayMs) ?? DefaultDuration);
                component.Add("failures", health.Text("retries") is { } retries and not "0" ? retries : null);
                component.Add("startup", Time(health, "start_period", 0, SpecLimits.WeekMs));
            }));
        health.NoteUnusedKeys("healthcheck.");
        return true;
    }

    /// <summary>Reads a duration. Returns null if the engine's default applies.</summary>
    private static string? Time(ComposeSection health, string key, int minMs, int maxMs)
    {
        if (ComposeUnits.IsZero(health.Text(key)))
        {
            return minMs == 0 ? "0s" : null;
        }

        var time = health.Amount(key, text => ComposeUnits.ClampTime(text, minMs, maxMs), "a time");
        if (time is not null && time != ComposeUnits.Time(health.Text(key)!))
        {
            health.AddNote(
                key,
                $"was changed to {time}, because it must be between {minMs} ms and {maxMs / SpecLimits.HourMs} hours"
            );
        }

        return time;
    }

    /// <summary>Returns the check command: empty if only the image defines one, and null if the check is disabled.</summary>
    private static IReadOnlyList<string>? Command(ComposeSection health)
    {
        var isText = health.Take("test") is YamlText;
        return health.Arguments("test").ToList() switch
        {
            [] => [],
            [var line] when isText => Shell(line),
            ["NONE", ..] => null,
            ["CMD-SHELL", .. var lines] => Shell(string.Join(' ', lines)),
            ["CMD", .. var arguments] => arguments,
            var arguments => arguments,
        };
    }

    private static IReadOnlyList<string> Shell(string line) => ["/bin/sh", "-c", line];
}
