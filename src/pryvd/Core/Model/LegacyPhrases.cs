namespace Pryvd.Model;

/// <summary>
/// Fixed phrases that nodes of release 0.4 send instead of a machine-readable code, and that they search for in messages from
/// other nodes. The phrases must never change. Callers use the code if there is one, and match phrases only as a fallback. The
/// phrases for instance statuses are in <see cref="Components.LegacyStatusText"/>.
/// </summary>
public static class LegacyPhrases
{
    /// <summary>
    /// Phrase in the status of an instance that lost its data. It says that the instance's previous node still has a copy.
    /// </summary>
    public const string PreviousCopy = "still has it as it was when it moved away";

    /// <summary>Phrase in the status of an instance that lost its data. It says that a standby copy is available.</summary>
    public const string Standby = "lets it go on with its standby on node";

    /// <summary>The start of the message that lists the variables that an instance needs but that are not set.</summary>
    public const string UnsetVariables = "not set for it on node";

    private const string WaitingPart = "waits ";

    /// <summary>Whether the status text of an instance's service (part) says that the service has not started yet.</summary>
    public static bool IsWaitingPart(string detail) =>
        detail.Length == 0 || detail.StartsWith(WaitingPart, StringComparison.Ordinal);

    /// <summary>Whether the status text of an instance that lost its data mentions a copy newer than the last backup.</summary>
    public static bool SaysNewerData(string detail) =>
        detail.Contains(PreviousCopy, StringComparison.Ordinal) || detail.Contains(Standby, StringComparison.Ordinal);
}
