using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Model;

namespace Pryvd.Cli.Formatting;

/// <summary>Formats the maintenance window and its last run.</summary>
internal static class MaintenanceText
{
    /// <summary>Returns the line of the status, or null if no window is set.</summary>
    public static string? Summary(MaintenanceStatus? status, TimeZoneInfo zone)
    {
        if (status is not { Window.Length: > 0 })
        {
            return null;
        }

        var next = status.RunningJob > 0 ? $"runs as job {status.RunningJob}" : $"next window {Next(status, zone)}";
        return status.Last is { } last ? $"{next}; the last run: {last.Result}, see 'pryvd maintenance show'" : next;
    }

    public static IEnumerable<string> Describe(MaintenanceStatus status, TimeZoneInfo zone)
    {
        if (MaintenanceWindow.Parse(status.Window) is { } window)
        {
            yield return $"window    {window.Describe()}";
            yield return $"next      {Next(status, zone)}";
        }
        else
        {
            yield return "window    none; 'pryvd maintenance set sun 03:00' sets one";
        }

        if (status.RunningJob > 0)
        {
            yield return $"running   job {status.RunningJob}: {status.Progress}";
        }

        yield return status.Last is { } last
            ? $"last      {Times.Local(last.StartedMs, zone)}, for {Age.Format(last.EndedMs - last.StartedMs)}: {last.Result} (job {last.Job})"
            : "last      none";
        foreach (var sentence in status.Last?.Report ?? [])
        {
            yield return $"          {sentence}";
        }

        yield return DescribeOutages(status);
    }

    public static string DescribeOutages(MaintenanceStatus status) =>
        status.RebootOutages.Count == 0
            ? "No project would be down during a reboot; those on the machine move first."
            : $"These projects are down while their machine reboots, because they cannot move: {string.Join(", ", status.RebootOutages)}.";

    public static JsonObject ToJson(MaintenanceStatus status) =>
        new()
        {
            ["window"] = JsonText.OrNull(status.Window),
            ["next"] = Times.Rfc3339(status.NextMs),
            ["running_job"] = status.RunningJob > 0 ? status.RunningJob : null,
            ["last"] = status.Last is { } last
                ? new JsonObject
                {
                    ["job"] = last.Job,
                    ["result"] = last.Result,
                    ["started"] = Times.Rfc3339(last.StartedMs),
                    ["ended"] = Times.Rfc3339(last.EndedMs),
                    ["report"] = JsonText.Array(last.Report, sentence => JsonValue.Create(sentence)),
                }
                : null,
            ["reboot_outages"] = JsonText.Array(status.RebootOutages, project => JsonValue.Create(project)),
        };

    private static string Next(MaintenanceStatus status, TimeZoneInfo zone) =>
        status.NextMs > 0 ? Times.Local(status.NextMs, zone) : "unknown, because the node lacks the time zone";
}
