using System.Globalization;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Cli.Client;

/// <summary>Either a time or the id of a copy.</summary>
internal sealed record RestoreChoice(long? AtMs, string? Copy);

/// <summary>The copies to which a project or a service can return, from which a person chooses.</summary>
/// <param name="copies">All copies of the target, newest first.</param>
internal sealed class RestoreMenu(Call call, string target, IReadOnlyList<CopyInfo> copies)
{
    /// <summary>A point of the history or a backup is listed if it is this many times as old as the previous one.</summary>
    private const double MinAgeRatio = 1.5;

    private static readonly string History = CopyCodes.Format(CopyRole.History);
    private static readonly string Retired = CopyCodes.Format(CopyRole.Retired);
    private static readonly string PreUpdate = CopyCodes.Format(CopyRole.PreUpdate);
    private static readonly string NoReason = CopyCodes.Format(CopyReason.None);

    public static async Task<RestoreMenu> ReadAsync(Call call, string target)
    {
        var resolved = await TargetNames.WithoutServiceAsync(call, target);
        var listing = new CopyListing(call);
        var reply = await listing.WithBackupsAsync(resolved.Split('/')[0]);
        listing.NoteUnlisted(reply);
        if (reply.BackupError.Length > 0)
        {
            Report.Note(call.Terminal, $"backups are not listed: {reply.BackupError}");
        }

        var folder = DataFolderOf(resolved);
        var own = reply.Copies.Where(copy => folder is null || DataFolderOf(copy.Instance) == folder);
        return new RestoreMenu(call, target, [.. own.OrderByDescending(copy => copy.TimeMs)]);
    }

    public static long ParseTime(Call call, string text) =>
        PastTime.Parse(text, call.Terminal.Clock.GetUtcNow(), call.Terminal.Zone).ToUnixTimeMilliseconds();

    /// <exception cref="CliException">The copy is not one of the target's.</exception>
    public void Require(string id)
    {
        // The listing has the short id of a backup.
        if (!copies.Any(copy => id.StartsWith(copy.Id, StringComparison.Ordinal)))
        {
            throw new CliException(
                ExitCode.NotFound,
                $"{target} has no copy '{id}'.",
                $"'{Suggestion.DataList.For(target)}' shows its copies"
            );
        }
    }

    /// <summary>Lists the points, and asks for a number or a time.</summary>
    /// <exception cref="CliException">There is no point, no terminal or no answer.</exception>
    public async Task<RestoreChoice> AskAsync()
    {
        var nowMs = call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        var usable = copies.Where(IsUsable).ToList();
        if (usable.Count == 0)
        {
            throw new CliException(
                ExitCode.NotFound,
                $"{target} has no earlier data to return to.",
                "'pryvd backup setup' and 'standby: continuous' keep earlier data from now on"
            );
        }

        var points = Thin(usable, nowMs);
        var table = new TextTable("#", "TIME", "AGE", "DATA OF", "SOURCE", "COPY");
        foreach (var (index, point) in points.Index())
        {
            var age = Age.Format(Math.Max(0, nowMs - point.TimeMs));
            table.Row(
                $"{index + 1}",
                call.Output.Time(point.TimeMs),
                age,
                call.NameOf(point.Instance),
                SourceOf(point),
                point.Id
            );
        }

        call.Output.Print(new JsonObject { ["points"] = JsonText.Array(usable, ToJson) }, table, "");
        if (points.Count < usable.Count && !call.Output.IsJson)
        {
            Report.Note(
                call.Terminal,
                $"a time chooses among all {usable.Count} points; '{Suggestion.DataList.For(target)}' shows them."
            );
        }

        if (!call.Terminal.CanPrompt || call.Output.IsJson)
        {
            throw CliException.Usage("Nothing was changed, because no point was chosen.", "add --at TIME or --from COPY");
        }

        var answer = await Question.AskForText(call, "Return to which number or time?");
        if (answer.Length == 0)
        {
            throw CliException.Failed("Nothing was chosen, and nothing was changed.");
        }

        if (!int.TryParse(answer, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return new RestoreChoice(ParseTime(call, answer), Copy: null);
        }

        return number >= 1 && number <= points.Count
            ? ChoiceOf(points[number - 1])
            : throw CliException.Usage($"There is no point {number}.", $"choose a number from 1 to {points.Count}");
    }

    private static InstanceId? DataFolderOf(string instance) => InstanceId.TryParse(instance, out var id) ? id.First : null;

    /// <summary>Whether the copy is one of a series, among which a time chooses.</summary>
    private static bool IsRegular(CopyInfo copy) =>
        copy.Role == BackupMessages.Role || (copy.Role == History && copy.Reason == NoReason);

    private static bool IsUsable(CopyInfo copy) =>
        copy is { Complete: true, Damaged: false, Inconsistent: false, TimeMs: > 0 }
        && (
            copy.CanFailOver
            || copy.Role is BackupMessages.Role or BackupMessages.LogRole
            || copy.Role == History
            || copy.Role == Retired
            || copy.Role == PreUpdate
        );

    /// <summary>A history has hundreds of points, so fewer are listed the older they are. The oldest point always is.</summary>
    private static List<CopyInfo> Thin(List<CopyInfo> usable, long nowMs)
    {
        var points = new List<CopyInfo>();
        var minAgeMs = 0.0;
        foreach (var copy in usable)
        {
            var ageMs = Math.Max(0, nowMs - copy.TimeMs);
            if (!IsRegular(copy))
            {
                points.Add(copy);
            }
            else if (ageMs >= minAgeMs || ReferenceEquals(copy, usable[^1]))
            {
                points.Add(copy);
                minAgeMs = ageMs * MinAgeRatio;
            }
        }

        return points;
    }

    private static string SourceOf(CopyInfo copy) =>
        copy switch
        {
            { Role: BackupMessages.LogRole } => "archive, or any earlier second",
            _ when copy.Reason.Length == 0 || copy.Reason == NoReason => copy.Role.Replace('_', '-'),
            _ => $"{copy.Role}, {copy.Reason.Replace('_', ' ')}",
        };

    private static JsonObject ToJson(CopyInfo copy) =>
        new()
        {
            ["id"] = copy.Id,
            ["instance"] = copy.Instance,
            ["role"] = copy.Role,
            ["time"] = Times.Rfc3339(copy.TimeMs),
        };

    /// <summary>Only a time returns files and databases to one moment, and only a time replays an archive.</summary>
    private RestoreChoice ChoiceOf(CopyInfo point)
    {
        var hasSeveralFolders = copies.Select(copy => DataFolderOf(copy.Instance)).OfType<InstanceId>().Distinct().Count() > 1;
        return point.Role == BackupMessages.LogRole || (hasSeveralFolders && IsRegular(point))
            ? new RestoreChoice(Math.Max(point.TimeMs, point.LatestTimeMs), Copy: null)
            : new RestoreChoice(AtMs: null, point.Id);
    }
}
