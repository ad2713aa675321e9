using Pryv.Internal.V1;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Model;

namespace Pryvd.Operations;

/// <summary>Finds the <see cref="RecordedBackups"/> that differ from the repository.</summary>
internal static class BackupCorrections
{
    /// <summary>The time of a backup is rounded down, and comes from another node's estimate of the cluster time.</summary>
    private const long ToleranceMs = 3_000;

    /// <summary>Whether the cluster may change its records. While it is being restored, they name the backups to restore.</summary>
    public static bool AreAllowed(ClusterState state) =>
        state.Cluster is { Restoration: null or { IsDrill: false, IsFinished: true } };

    /// <summary>Compares the records with the repository.</summary>
    /// <param name="state">The state from before the repository was read.</param>
    /// <param name="stored">The backups of this cluster.</param>
    public static CorrectBackups Compare(ClusterState state, IEnumerable<StoredBackup> stored)
    {
        var usable = stored
            .Where(backup => backup is { IsSalvage: false, IsOfOtherLife: false })
            .ToLookup(backup => backup.Subject);
        var setMs = BackupSettings.From(state.Vars).RepositorySetMs;
        var command = new CorrectBackups();
        foreach (var subject in BackupJob.Everything(state).Union(BackupJob.Unscheduled(state).Select(instance => $"{instance}")))
        {
            var (endMs, dataMs) = (state.Backups.GetValueOrDefault(subject), RecordedBackups.DataMs(state, subject));
            var newestMs = usable[subject].Select(backup => backup.Time.ToUnixTimeMilliseconds()).DefaultIfEmpty().Max();

            // An old record has only the end of its backup.
            var isComparable = newestMs == 0 || state.Backups.ContainsKey(BackupSettings.DataKeyOf(subject));
            var hasVanished = isComparable && newestMs + ToleranceMs < dataMs;
            var hasReturned = endMs > setMs && dataMs == 0 && newestMs > 0;
            if ((hasVanished || hasReturned) && command.Corrections.Count < Limits.JobSubjects)
            {
                command.Corrections.Add(
                    new BackupCorrection
                    {
                        Subject = subject,
                        KnownMs = endMs,
                        DataMs = newestMs,
                    }
                );
                command.Lost |= hasVanished;
            }
        }

        return command;
    }
}
