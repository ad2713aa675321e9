namespace Pryvd.Model.Components;

/// <summary>
/// Reads the reason of a stored status from its text. Statuses had no reason code before command set 5, and the phrases below are
/// part of the stored format of releases 0.1 to 0.4. Two reasons have a code only from cluster version 11 on.
/// </summary>
public static class LegacyStatusText
{
    private const string AwaitingTakeOver = "'pryvd component take-over' copies it, or has given it up";

    private const string OutdatedFile = "could not be made anew, and stays as it was";
    private const string TemplateLimit = "its template does more than it may: ";
    private const string CannotRestart = "it could not be started again: ";
    private const string Releasing = "its hook release runs";
    private const string DeletingUsers = "it deletes the data of people who have left";
    private const string UsersRemain = "it has data of people who have left, which must go first: ";
    private const string VersionFailed = "is given up";
    private const string PortTaken = "was chosen by the cluster, and is taken by";

    /// <summary>Whether the text about one part says that the part has failed, in a status that does not list its failed parts.</summary>
    public static bool SaysPartFailed(string detail) =>
        detail.Length > 0 && !detail.StartsWith("waits ", StringComparison.Ordinal);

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

        if (detail.EndsWith(RoleInfo.PromotionDetail, StringComparison.Ordinal))
        {
            return StatusReason.Promoting;
        }

        if (detail.Contains(Gates.HomeHasCrashed, StringComparison.Ordinal))
        {
            return StatusReason.HomeCrashed;
        }

        return detail.StartsWith(UsersRemain, StringComparison.Ordinal) ? StatusReason.RemovedUsersRemain : StatusReason.None;
    }
}
