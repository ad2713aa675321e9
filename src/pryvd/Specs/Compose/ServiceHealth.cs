using Pryvd.Model.Components;
using Pryvd.Model.Fields;

namespace Pryvd.Specs.Compose;

/// <summary>Turns the health check of a service into a check of a component.</summary>
internal static class ServiceHealth
{
    private const string UsualTime = "30s";
    private const int ShortestMs = 100;

    /// <summary>Writes the service's health check.</summary>
    /// <param name="word">Converts a command argument to component file syntax.</param>
    /// <returns>Whether a check was written.</returns>
    public static bool Write(Service service, Func<string, string> word, ComponentText component)
    {
        var health = service.Keys.Sub("healthcheck");
        var command = Command(health);
        if (!health.IsThere || health.IsTrue("disable") || command is null)
        {
            return false;
        }

        if (command.Count == 0)
        {
            service.Keys.NoteLack("healthcheck", "healthcheck.test");
            return false;
        }

        component.Group("checks", () => component.Item(() =>
        {
            component.Add("command", [.. command.Select(word)]);
            component.Add("every", Time(health, "interval", ShortestMs, SpecLimits.WeekMs) ?? UsualTime);
            component.Add("timeout", Time(health, "timeout", ShortestMs, SpecLimits.DayMs) ?? UsualTime);
            component.Add("failures", health.Text("retries") is { } retries and not "0" ? retries : null);
            component.Add("startup", Time(health, "start_period", 0, SpecLimits.WeekMs));
        }));
        health.NoteRest("healthcheck.");
        return true;
    }

    /// <summary>Reads a duration. Returns null if the engine's default applies.</summary>
    private static string? Time(Section health, string key, int leastMs, int mostMs)
    {
        if (Amounts.IsZero(health.Text(key)))
        {
            return leastMs == 0 ? "0s" : null;
        }

        var time = health.Amount(key, text => Amounts.Within(text, leastMs, mostMs), "a time");
        if (time is not null && time != Amounts.Time(health.Text(key)!))
        {
            health.Note(key, $"was changed to {time}, because it must be between {leastMs} ms and {mostMs / SpecLimits.HourMs} hours");
        }

        return time;
    }

    /// <summary>Returns the check command: empty if only the image defines one, and null if the check is disabled.</summary>
    private static IReadOnlyList<string>? Command(Section health)
    {
        var isText = health.Take("test") is YamlText;
        return health.Words("test").ToList() switch
        {
            [] => [],
            [var line] when isText => Shell(line),
            ["NONE", ..] => null,
            ["CMD-SHELL", .. var lines] => Shell(string.Join(' ', lines)),
            ["CMD", .. var words] => words,
            var words => words,
        };
    }

    private static IReadOnlyList<string> Shell(string line) => ["/bin/sh", "-c", line];
}
