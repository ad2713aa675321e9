namespace Pryvd.Model;

/// <summary>
/// Fixed phrases that nodes of release 0.4 send instead of a machine-readable code, and that they search for in messages from
/// other nodes. The phrases must never change. Callers use the code if there is one, and match phrases only as a fallback. The
/// phrases for instance statuses are in <see cref="Components.LegacyStatusText"/>.
/// </summary>
public static class LegacyPhrases
{
    /// <summary>Part of the reason for placing an instance on the node that has its data.</summary>
    public const string DataOnNode = "its data is on node";

    /// <summary>Part of the advice for a lost instance whose previous node still has its data.</summary>
    public const string PreviousCopy = "still has it as it was when it moved away";

    /// <summary>Part of the advice for a lost instance that has a standby.</summary>
    public const string Standby = "lets it go on with its standby on node";

    /// <summary>Stands for <see cref="BackupSettings.Inconsistent"/> in the result of a backup.</summary>
    public const string InconsistentBackup = "not of one moment, so it may not open";

    private const string WaitingPart = "waits ";

    /// <summary>Whether the status text of an instance's service (part) says that the service has not started yet.</summary>
    public static bool IsWaitingPart(string detail) =>
        detail.Length == 0 || detail.StartsWith(WaitingPart, StringComparison.Ordinal);

    public static bool SaysDataOnNode(string reason) => reason.Contains(DataOnNode, StringComparison.Ordinal);

    /// <summary>Whether the status text of a lost instance mentions data that is newer than the last backup.</summary>
    public static bool SaysNewerData(string detail) =>
        detail.Contains(PreviousCopy, StringComparison.Ordinal) || detail.Contains(Standby, StringComparison.Ordinal);

    public static bool SaysInconsistentBackup(string result) => result.Contains(InconsistentBackup, StringComparison.Ordinal);
}
