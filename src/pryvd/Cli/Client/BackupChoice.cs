using System.CommandLine;
using System.Globalization;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Cli.Client;

/// <summary>Selects a backup from the command-line options: the newest, one by id, or the newest up to a given time.</summary>
internal sealed class BackupChoice
{
    public Option<string> From { get; } =
        new("--from") { Description = "The backup with this id [default: the newest]", HelpName = "BACKUP" };

    public Option<string> At { get; } =
        new("--at") { Description = "The newest backup up to this time, such as '2026-05-01 12:00'", HelpName = "TIME" };

    /// <summary>Returns the request with which the daemon chooses the backups of instances.</summary>
    public RestoreDataRequest ToRequest(Call call)
    {
        var request = new RestoreDataRequest
        {
            Copy = call.Value(From) ?? "",
            OnlyBackups = true,
            AcceptWarnings = true,
        };
        if (AtMs(call) is { } atMs)
        {
            request.AtMs = atMs;
        }

        return request;
    }

    /// <summary>Chooses a backup to download or verify as it was stored, with the daemon's rule, and prints the warnings.</summary>
    /// <exception cref="CliException">No backup matches, or backups of several clusters match.</exception>
    public StoredBackup Choose(Call call, BackupListing backups, string subject)
    {
        var candidates = backups.All.Where(backup => backup.Subject == subject);
        if (backups is { Direct: not null, ProjectSinceMs: null } && AtMs(call) is null)
        {
            // Without the cluster's state, the newest backup shows which project has the name now.
            candidates = candidates
                .GroupBy(backup => backup.Cluster)
                .SelectMany(own => ProjectLives.Mark([.. own], own.Key, _ => own.MaxBy(backup => backup.Time)!.Life));
        }

        var query = new RestoreQuery(call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds(), AtMs(call), call.Value(From) ?? "")
        {
            ReplaysLog = false,
            PredatesProject = AtMs(call) < backups.ProjectSinceMs,
        };
        var choice = CopyPolicy.ChooseForRestore([.. candidates], backups.OwnCluster, onNodes: [], query);
        var codes = choice.Codes;
        if (choice.Backup is null)
        {
            throw RestoreFlow.ErrorOf(
                RestorePlanner.Notice(codes[0], subject, RestoreCodes.Explain(codes[0], subject)),
                onlyBackups: true
            );
        }

        foreach (var code in codes.Where(code => code != RestoreCodes.OtherCluster || backups.OwnCluster is not null))
        {
            Report.Note(call.Terminal, RestoreCodes.Explain(code, subject));
        }

        return choice.Backup;
    }

    private long? AtMs(Call call) => call.Value(At) is { } text ? ParseTime(call, text).ToUnixTimeMilliseconds() : null;

    /// <summary>Parses an absolute time, or a duration that is subtracted from the current time.</summary>
    /// <exception cref="CliException">The text is neither a time nor a duration.</exception>
    public static DateTimeOffset ParseTime(Call call, string text)
    {
        if (!int.TryParse(text, out _) && DurationText.TryParse(text, out var ago))
        {
            return call.Terminal.Clock.GetUtcNow() - ago;
        }

        if (!DateTime.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out var time))
        {
            throw CliException.Usage($"'{text}' is not a valid time.", "write '2026-05-01 12:00' or 2026-05-01T12:00:00Z");
        }

        // A time without a zone is in the terminal's time zone.
        return time.Kind == DateTimeKind.Utc
            ? new DateTimeOffset(time)
            : new DateTimeOffset(time, call.Terminal.Zone.GetUtcOffset(time));
    }
}
