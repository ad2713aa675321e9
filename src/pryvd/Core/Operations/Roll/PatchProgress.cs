namespace Pryvd.Operations;

/// <summary>What the roll of a maintenance window has done.</summary>
/// <param name="Updated">The nodes that have passed their turn.</param>
/// <param name="Failed">The node whose installation, reboot or verification has failed, if any.</param>
/// <param name="Restarted">The instances that were restarted, because they used replaced files.</param>
/// <param name="CutOff">The work that was still running when its node was drained.</param>
internal sealed record PatchProgress(
    IReadOnlyList<string> Updated,
    IReadOnlyList<string> Rebooted,
    IReadOnlyList<string> Remaining,
    IReadOnlyList<string> Failed,
    IReadOnlyList<string> Restarted,
    IReadOnlyList<string> CutOff
);
