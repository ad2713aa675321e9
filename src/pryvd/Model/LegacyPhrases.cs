namespace Pryvd.Model;

/// <summary>
/// Phrases that release 0.4 sends instead of a code, and searches for in the texts of other nodes. They must never change.
/// Callers use the code where there is one, and these checks only as a fallback. The phrases of instance statuses are in
/// <see cref="Components.LegacyStatusText"/>.
/// </summary>
public static class LegacyPhrases
{
    private const string WaitingPart = "waits ";

    /// <summary>Whether the status text of a part says that the part has not started yet.</summary>
    public static bool IsWaitingPart(string detail) =>
        detail.Length == 0 || detail.StartsWith(WaitingPart, StringComparison.Ordinal);
}
