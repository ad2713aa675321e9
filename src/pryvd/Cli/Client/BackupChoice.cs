using System.CommandLine;
using System.Globalization;
using Pryvd.Backup;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Client;

/// <summary>Selects a backup from the command-line options: the newest, one by id, or the newest up to a given time.</summary>
internal sealed class BackupChoice
{
    /// <summary>
    /// A backup dated more than this far in the future was created with a wrong clock. Such a backup is chosen only if no other
    /// backup matches.
    /// </summary>
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromHours(1);

    public Option<string> From { get; } =
        new("--from") { Description = "The backup with this id [default: the newest]", HelpName = "BACKUP" };

    public Option<string> At { get; } =
        new("--at") { Description = "The newest backup up to this time, such as '2026-05-01 12:00'", HelpName = "TIME" };

    /// <summary>Returns the candidates for <see cref="Choose"/>. A backup given by id may belong to another cluster.</summary>
    public async Task<IReadOnlyList<StoredBackup>> CandidatesAsync(
        Call call,
        BackupLocationOptions location,
        IReadOnlyList<StoredBackup> copies
    ) => call.Value(From) is null ? await location.OwnAsync(call, copies) : copies;

    /// <exception cref="CliException">No backup matches, or backups of several clusters match.</exception>
    public StoredBackup Choose(Call call, IReadOnlyList<StoredBackup> copies, string subject)
    {
        var (id, until) = (call.Value(From), Until(call));
        var matches = copies
            .Where(copy =>
                copy.Subject == subject
                && (id is null ? !copy.IsIncomplete : copy.Id.StartsWith(id, StringComparison.Ordinal))
                && (until is null || copy.Time <= until)
            )
            .ToList();
        return matches.Select(copy => copy.Cluster).Distinct(StringComparer.Ordinal).Count() > 1
            ? throw CliException.Usage(
                $"The repository contains backups of {subject} from several clusters: "
                    + $"{string.Join(", ", matches.Select(copy => copy.Cluster).Distinct(StringComparer.Ordinal))}.",
                $"'pryvd backup list {subject}' shows the backups; select one by id with --from"
            )
            : matches.OrderBy(copy => copy.Time > call.Terminal.Clock.GetUtcNow() + MaxClockSkew).FirstOrDefault()
                ?? throw new CliException(
                    ExitCode.NotFound,
                    $"No matching backup exists of {subject}.",
                    $"'pryvd backup list {subject}' shows the existing backups; use --from to select an incomplete backup"
                );
    }

    private DateTimeOffset? Until(Call call) => call.Value(At) is { } text ? ParseTime(call, text) : null;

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
