using System.Globalization;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>Deletes all backups of one user, and finds the instance backups that may still contain the user's data.</summary>
internal sealed class UserBackupEraser(Repository repository, Action<string> report)
{
    /// <summary>Separates the fields of the one-line result.</summary>
    public const char Separator = ';';

    /// <returns>
    /// One line of text. It starts with the number of deleted backups. Then, for each instance, it gives the expiry time of the
    /// instance's backups (Unix milliseconds, or 0 if unknown) and their number.
    /// </returns>
    /// <exception cref="ResticException">Some backups may still exist.</exception>
    public async Task<string> RunAsync(BackupTaskSpec task, DateTimeOffset now, CancellationToken cancel)
    {
        var copies = new BackupCatalog(repository);
        var all = (await copies.ListAsync(cancel)).Where(copy => task.Tags.Contains(StoredBackup.TagOf(copy.Cluster))).ToList();
        var own = all.Where(copy => copy.Subject == task.Subject).ToList();
        var caveats = new List<string>();
        if (task.IsAppendOnly)
        {
            caveats.AddRange(own.Count > 0 ? [$"{Describe(own, end: null)}, which the append-only server keeps"] : []);
            own.Clear();
        }
        else
        {
            await copies.DeleteAsync(own, report, cancel);
        }

        if (BackupLocations.IsRemote(repository.Location))
        {
            caveats.Add(
                "0 any deleted or expired backups that the storage provider keeps as file versions or snapshots. It is "
                    + "unknown whether it does: check the bucket's lifecycle rules or the server's snapshots"
            );
        }

        var settings = new BackupSettings
        {
            To = "",
            Schedule = task.Schedule,
            ScheduleSetMs = 0,
            Keep = task.Keep,
            Rate = 0,
        };
        var remaining = all.Where(copy => task.Paths.Contains(copy.Subject)).ToList();
        var expiry = Retention.ExpiryTimes(settings, remaining, task.Subjects ?? BackupSubjects.Unknown, now);
        var lines = task
            .Paths.Select(name => remaining.FindAll(copy => copy.Subject == name))
            .Where(backups => backups.Count > 0)
            .Select(backups =>
                Describe(
                    backups,
                    backups.TrueForAll(copy => expiry.ContainsKey(copy.Id)) ? backups.Max(copy => expiry[copy.Id]) : null
                )
            );
        return string.Join(Separator, lines.Concat(caveats).Prepend(own.Count.ToString(CultureInfo.InvariantCulture)));
    }

    private static string Describe(List<StoredBackup> backups, DateTimeOffset? end)
    {
        var noun = backups.Count == 1 ? "backup" : "backups";
        var subject =
            backups[0].Subject == StoredBackup.ClusterSubject ? "the cluster's state, which has the name" : backups[0].Subject;
        var log = backups.Exists(backup => backup.Series.Length > 0) ? ", and the archived WAL" : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{end?.ToUnixTimeMilliseconds() ?? 0} {backups.Count} {noun} of {subject}{log}"
        );
    }
}
