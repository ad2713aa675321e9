namespace Pryvd.Model;

/// <summary>
/// Answers which backups are in today's repository. <see cref="ClusterState.Backups"/> also remembers backups that are gone, because
/// their times prove that the data was once newer than an old disk.
/// </summary>
internal static class RecordedBackups
{
    /// <summary>Returns the time of the data in a subject's last backup, or 0. A large backup ends hours after that time.</summary>
    public static long DataMs(ClusterState state, string subject)
    {
        var endMs = state.Backups.GetValueOrDefault(subject);
        return endMs > BackupSettings.From(state.Vars).RepositorySetMs
            ? Math.Min(endMs, state.Backups.GetValueOrDefault(BackupSettings.DataKeyOf(subject), endMs))
            : 0;
    }

    /// <summary>Returns the time after which every subject needs a backup, because the repository is new or has lost some.</summary>
    public static long EmptyAtMs(ClusterState state) =>
        Math.Max(BackupSettings.From(state.Vars).RepositorySetMs, state.Backups.GetValueOrDefault(BackupSettings.LostKey));

    /// <summary>Returns the time up to which a node's own memory of its uploads proves nothing.</summary>
    public static long DoubtedUntilMs(ClusterState state) =>
        Math.Max(EmptyAtMs(state), state.Backups.GetValueOrDefault(BackupSettings.CorrectedKey));
}
