namespace Pryvd.Model.Components;

/// <summary>
/// Converts between status reason codes and the fixed phrases that older nodes search for in the status text. Statuses had no
/// reason code before command set version 5. The phrases are part of the stored format of releases 0.1 to 0.4 and must never
/// change.
/// </summary>
public static class LegacyStatusText
{
    /// <summary>
    /// The status text of an instance that waits for a compose project's data. The text is also stored in the data folder's
    /// metadata file, from which release 0.4 copies it into the status.
    /// </summary>
    public const string AwaitingTakeOver = "'pryvd component take-over' copies it, or has given it up";

    private const string OutdatedFile = "could not be made anew, and stays as it was";
    private const string TemplateLimit = "its template does more than it may: ";
    private const string CannotRestart = "it could not be started again: ";
    private const string Releasing = "its hook release runs";
    private const string DeletingUsers = "it deletes the data of people who have left";
    private const string UsersRemain = "it has data of people who have left, which must go first: ";
    private const string VersionFailed = "is given up";
    private const string PortTaken = "was chosen by the cluster, and is taken by";

    private static readonly (string Current, string Legacy)[] Phrases =
    [
        (StatusReasons.PreviousFileInUse, OutdatedFile),
        (StatusReasons.TemplateRefused, TemplateLimit),
        (StatusReasons.CannotRestart, CannotRestart),
        (StatusReasons.Releasing, Releasing),
        (StatusReasons.DeletesRemovedUsers, DeletingUsers),
        (StatusReasons.HasRemovedUsers, UsersRemain),
        (StatusReasons.FailedPermanently, VersionFailed),
        (StatusReasons.PortTaken, PortTaken),
        (StatusReasons.AwaitingTakeOver, AwaitingTakeOver),
    ];

    /// <summary>Rewrites a status text with the phrases that nodes of release 0.4 search for.</summary>
    public static string Encode(string detail)
    {
        foreach (var (current, legacy) in Phrases)
        {
            detail = detail.Replace(current, legacy, StringComparison.Ordinal);
        }

        return detail;
    }

    /// <summary>Derives the reason code from the text of a status that was recorded without a code.</summary>
    public static StatusReason Decode(string detail) =>
        detail switch
        {
            "" => StatusReason.None,
            "it has run once and ended with exit code 0" => StatusReason.Done,
            "its changed checks have not passed yet" => StatusReason.ChecksAwaited,
            "its configuration has changed; it waits for a restart" => StatusReason.RestartAwaited,
            "the files of its new version are being made" => StatusReason.FilesAwaited,
            "its version was verified" => StatusReason.Verified,
            DeletingUsers => StatusReason.DeletingRemovedUsers,
            _ => DecodePhrase(detail),
        };

    private static StatusReason DecodePhrase(string detail)
    {
        if (detail.Contains(TemplateLimit, StringComparison.Ordinal))
        {
            return StatusReason.TemplateRefused;
        }

        if (detail.Contains(OutdatedFile, StringComparison.Ordinal))
        {
            return StatusReason.FormerFile;
        }

        if (detail.Contains(StatusReasons.AfterFilesChanged, StringComparison.Ordinal))
        {
            return StatusReason.ReloadFailed;
        }

        if (detail.Contains(PortTaken, StringComparison.Ordinal))
        {
            return StatusReason.PortTaken;
        }

        if (detail.Contains(AwaitingTakeOver, StringComparison.Ordinal))
        {
            return StatusReason.AwaitingTakeOver;
        }

        if (detail.EndsWith(Releasing, StringComparison.Ordinal))
        {
            return StatusReason.Releasing;
        }

        if (detail.StartsWith("version ", StringComparison.Ordinal) && detail.Contains(VersionFailed, StringComparison.Ordinal))
        {
            return StatusReason.GivenUp;
        }

        if (detail.Contains(CannotRestart, StringComparison.Ordinal))
        {
            return StatusReason.CannotRestart;
        }

        return detail.StartsWith(UsersRemain, StringComparison.Ordinal) ? StatusReason.RemovedUsersRemain : StatusReason.None;
    }
}
