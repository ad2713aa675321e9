using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Turns the health check of a service into a check of a component.</summary>
internal static class ServiceHealth
{
    private const string DefaultDuration = "30s";
    private const int DefaultRetries = 3;
    private const int MinMs = 100;

    /// <summary>Writes the service's health checks.</summary>
    /// <param name="convertArgument">Converts a command argument to component file syntax.</param>
    /// <param name="portName">Returns the name of a routed port of the service.</param>
    /// <returns>Whether a health check was written to the component file.</returns>
    public static bool Write(
        Service service,
        Func<string, string> convertArgument,
        Func<int, string> portName,
        ComponentFileWriter component
    )
    {
        var health = service.Keys.Child("healthcheck");
        var command = health.Exists && !health.IsTrue("disable") ? Command(service.Keys, health) : null;
        if (command is [] && TimingOf(health, defaultDuration: null) is { Count: > 0 } timing)
        {
            component.Add("image_check", timing);
        }

        var checks = service
            .Routes.All.Where(route => route.IsHttps)
            .DistinctBy(route => route.Port)
            .Select(route => (Action)(() => WriteHttps(service, route, portName(route.Port!.Value), component)))
            .ToList();
        if (command is { Count: > 0 })
        {
            checks.Insert(0, () => WriteCommand(health, [.. command.Select(convertArgument)], component));
        }

        if (checks.Count > 0)
        {
            component.Group("checks", () => checks.ForEach(component.Item));
        }
        else if (health.Exists && command is null)
        {
            // An empty list turns off the image's own check.
            component.Add("checks", new YamlList(default, []));
        }

        return checks.Count > 0;
    }

    /// <summary>
    /// The time after which docker calls a container unhealthy that has passed no check. Null if the file sets a start period,
    /// with which the cluster needs no longer, or leaves the timing to the image.
    /// </summary>
    public static TimeSpan? TimeToFail(ComposeSection health)
    {
        if (health.Peek("test") is null || health.Peek("start_period") is not null)
        {
            return null;
        }

        var retries = int.TryParse(health.Number("retries"), out var count) && count > 0 ? count : DefaultRetries;
        var interval = ComposeUnits.Time(health.Text("interval") ?? DefaultDuration);
        return interval is not null && Model.Quantities.TryMilliseconds(interval, out var ms) && ms > 0
            ? TimeSpan.FromMilliseconds(Math.Min((long)ms * retries, SpecLimits.WeekMs))
            : null;
    }

    private static void WriteCommand(ComposeSection health, IReadOnlyList<string> command, ComponentFileWriter component)
    {
        component.Add("command", command);
        TimingOf(health, DefaultDuration).ForEach(entry => component.Add(entry.Key, entry.Value));
    }

    private static List<(string Key, string Value)> TimingOf(ComposeSection health, string? defaultDuration)
    {
        (string Key, string? Value)[] timing =
        [
            ("every", Time(health, "interval", MinMs, SpecLimits.WeekMs) ?? defaultDuration),
            ("timeout", Time(health, "timeout", MinMs, SpecLimits.DayMs) ?? defaultDuration),
            ("failures", health.Number("retries") is { } retries and not "0" ? retries : null),
            ("startup", Time(health, "start_period", 0, SpecLimits.WeekMs)),
        ];
        health.NoteUnusedKeys("healthcheck.");
        return [.. timing.Where(entry => entry.Value is not null).Select(entry => (entry.Key, entry.Value!))];
    }

    /// <summary>Writes an HTTPS health check for the port. Proxies use HTTPS for a port that has such a check.</summary>
    private static void WriteHttps(Service service, HostRoute route, string port, ComponentFileWriter component)
    {
        var address = route.Host.Split('/', 2);
        var path = $"/{address.ElementAtOrDefault(1)}";
        component.Add("https", path);
        component.Add("name", port);
        component.Add("port", port);
        component.Add("host", address[0]);
        service.Keys.AddNote(
            "labels",
            $"{route.Host}: the scheme is https, so the port gets an 'https' health check, and proxies use HTTPS. If "
                + $"{path} returns an error, set another path under 'checks' in x-pryvd"
        );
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
    private static IReadOnlyList<string>? Command(ComposeSection service, ComposeSection health)
    {
        var isText = health.Take("test") is YamlText;
        var source = service.Trace("healthcheck", health.Peek("test"));
        string Seal(string argument) => service.Seal(source, argument);
        return health.Arguments("test").ToList() switch
        {
            [] => [],
            [var line] when isText => Shell(Seal(line)),
            ["NONE", ..] => null,
            ["CMD-SHELL", .. var lines] => Shell(Seal(string.Join(' ', lines))),
            ["CMD", .. var arguments] => [.. arguments.Select(Seal)],
            var arguments => [.. arguments.Select(Seal)],
        };
    }

    private static IReadOnlyList<string> Shell(string line) => ["/bin/sh", "-c", line];
}
