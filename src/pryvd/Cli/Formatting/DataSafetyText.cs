using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Summaries;

namespace Pryvd.Cli.Formatting;

/// <summary>Formats how well a component's data is protected.</summary>
internal static class DataSafetyText
{
    /// <summary>
    /// Lists the copies of a component's data, such as standbys and backups, with their ages. Empty for a component without data.
    /// </summary>
    public static string Summary(DataSafety? safety, DateTimeOffset now)
    {
        if (safety is null)
        {
            return "";
        }

        var backup = safety.TestedMs > 0 ? $"tested {AgeOf(safety.TestedMs)} ago" : "untested";
        var problem = safety.BackupMs > 0 ? "BACKUP FAILED for" : "NO BACKUP of";
        var age = safety.AgeMs > ProjectSummaries.MaxUnstatedAgeMs ? $" {Age.Format(safety.AgeMs)} ago" : "";
        string?[] parts =
        [
            safety.Copy switch
            {
                "none" => "NO COPY",
                "replica" => $"replica{age}",
                "unknown" => "standby of unknown age",
                _ when safety.InSync => $"standby in sync{age}",
                _ => null,
            },
            safety.StandbyMs > 0 && !safety.InSync ? $"standby {AgeOf(safety.StandbyMs)}" : null,
            safety.HistoryMs > 0 ? $"history {AgeOf(safety.HistoryMs)}" : null,
            safety.BackupMs > 0 ? $"backup {BackupAge()} ({backup})" : null,
            safety.NotBackedUp.Count > 0 && safety.Copy != "none" ? $"{problem} {Lines.Names([.. safety.NotBackedUp])}" : null,
        ];
        var summary = string.Join(", ", parts.OfType<string>());

        // The summary is empty if some instances have only a standby copy and the rest only a backup.
        var copies = summary.Length > 0 ? summary : $"{safety.Copy} {AgeOf(safety.CopyMs)}";
        return string.Join("; ", safety.Risks.Prepend(copies));

        string BackupAge() =>
            safety switch
            {
                { BackupMayBeNewer: true } => $"at most {AgeOf(safety.BackupMs)}",
                { BackupInterval.UnchangedSinceMs: > 0 and var savedMs } => $"{AgeOf(savedMs)}, unchanged since",
                _ => AgeOf(safety.BackupMs),
            };

        string AgeOf(long timeMs) => Age.Format(now.ToUnixTimeMilliseconds() - timeMs);
    }

    public static JsonObject? Json(DataSafety? safety) =>
        safety is null
            ? null
            : new JsonObject
            {
                ["newest_copy"] = safety.Copy,
                ["at_risk_since"] = safety.InSync ? null : Times.Rfc3339(safety.CopyMs),
                ["standby_in_sync"] = safety.InSync,
                ["standby"] = Times.Rfc3339(safety.StandbyMs),
                ["history_since"] = Times.Rfc3339(safety.HistoryMs),
                ["backup"] = Times.Rfc3339(safety.BackupMs),
                ["backup_interval_ms"] = safety.BackupInterval is { IntervalMs: > 0 } interval ? interval.IntervalMs : null,
                ["risks"] = JsonText.Array(safety.Risks, risk => JsonValue.Create(risk)),
                ["restore_tested"] = Times.Rfc3339(safety.TestedMs),
                ["not_backed_up"] = JsonText.Array(safety.NotBackedUp, name => JsonValue.Create(name)),
                ["text"] = safety.Summary?.Text,
            };
}
