using System.Text.Json;
using System.Text.Json.Nodes;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs;

/// <summary>Turns the HEALTHCHECK of an image into an ordinary command check, so that plans and exports show it.</summary>
internal static class ImageChecks
{
    private const string Name = "image";
    private const int DefaultDurationMs = 30_000;
    private const int DefaultRetries = 3;
    private const int MinDurationMs = 100;
    private const long NanosPerMs = 1_000_000;

    /// <param name="document">The keys of the process. An empty list under 'checks' declines the image's check.</param>
    /// <param name="isDefault">Whether the check applies without the key 'image_check'.</param>
    public static ComponentSpec Inherit(ComponentSpec process, YamlMap document, string json, bool isDefault)
    {
        // The compose import adds HTTPS checks only to tell the proxies which protocol to use.
        var timing = document.Find("image_check");
        var isUnchecked = process.Checks.All(check => check.Kind is CheckKind.Https or CheckKind.Process);
        var isWanted = timing is not null || (isDefault && isUnchecked && document.Find("checks") is not YamlList { Items: [] });
        if (!isWanted || Parse(json) is not { } inherited)
        {
            return process;
        }

        // As under compose, the check restarts nothing unless the file asks for it.
        var keepsPolicy = !isUnchecked || (document.Find("restart") as YamlMap)?.Find("unhealthy") is not null;
        return process with
        {
            Checks = [timing is null ? inherited : CheckCodecs.Check.Read(timing, inherited), .. process.Checks],
            Restart = process.Restart with { Unhealthy = keepsPolicy && process.Restart.Unhealthy },
        };
    }

    /// <summary>
    /// Leaves out the inherited checks that would do harm. A part that runs without its image's check gets the check with its next
    /// change, because adding it restarts the part. A migration often shares the image of a server, but does not serve.
    /// </summary>
    public static ComponentSpec WithoutHarmful(ComponentSpec spec, ComponentSpec? current)
    {
        return spec with { Parts = [.. spec.Parts.Select(Choose)] };

        PartSpec Choose(PartSpec part)
        {
            if (part.Checks is not [{ Name: Name }, ..])
            {
                return part;
            }

            var running = current?.Parts.FirstOrDefault(other => other.Name == part.Name);
            var restart = part.Restart with { Unhealthy = (running ?? part).Restart.Unhealthy };
            var plain = part with { Checks = [.. part.Checks.Skip(1)], Restart = restart };
            var isUnchanged = running is not null && FingerprintOf(running) == FingerprintOf(plain);
            return isUnchanged || ReleaseSteps.IsStep(spec, part.Name) ? plain : part;
        }

        string FingerprintOf(PartSpec part) => RuntimeSpec.Fingerprint(spec with { Parts = [part] }, withFiles: true);
    }

    /// <summary>Returns null for no check, and for one that an engine could not run either.</summary>
    private static CheckSpec? Parse(string json)
    {
        try
        {
            return json.Length > 0 && JsonNode.Parse(json) is JsonObject check ? ToCheck(check) : null;
        }
        catch (Exception damage)
            when (damage is JsonException or InvalidOperationException or FormatException or ArgumentException)
        {
            return null;
        }
    }

    private static CheckSpec? ToCheck(JsonObject check)
    {
        List<string>? command = check["Test"]?.AsArray().Select(word => word?.GetValue<string>() ?? "").ToList() switch
        {
            ["CMD", .. var arguments and not []] => arguments,
            ["CMD-SHELL", .. var lines and not []] => ["/bin/sh", "-c", string.Join(' ', lines)],
            _ => null,
        };
        if (command is null)
        {
            return null;
        }

        long Number(string key) => Math.Max(0, check[key]?.GetValue<long>() ?? 0);
        int Duration(string key) =>
            Number(key) == 0 ? DefaultDurationMs : (int)Math.Clamp(Number(key) / NanosPerMs, MinDurationMs, SpecLimits.DayMs);
        var failures = Number("Retries") == 0 ? DefaultRetries : (int)Math.Min(Number("Retries"), SpecLimits.CheckFailures);

        // pryvd checks more often during the start, so it adds the time in which an engine would use up the retries.
        var startupMs = Math.Min(
            (Number("StartPeriod") / NanosPerMs) + ((long)failures * Duration("Interval")),
            SpecLimits.WeekMs
        );
        return new CheckSpec(
            Name,
            CheckKind.Command,
            Port: "",
            Path: "",
            [.. command.Select(Placeholders.Escape)],
            Duration("Interval"),
            Duration("Timeout"),
            failures,
            Successes: 1,
            (int)startupMs
        );
    }
}
