using System.Globalization;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>Deletes all backups of one user, and finds the instance backups that may still contain the user's data.</summary>
internal sealed class Forgetting(Repository repository, Action<string> say)
{
    /// <summary>Separates the fields of the one-line result.</summary>
    public const char Separator = ';';

    /// <returns>The number of deleted backups, followed for each instance by the expiry of its backups in Unix milliseconds (0 if
    /// unknown) and their count.</returns>
    /// <exception cref="ResticException">Some backups may still exist.</exception>
    public async Task<string> RunAsync(BackupOrder order, DateTimeOffset now, CancellationToken cancel)
    {
        var copies = new Copies(repository);
        var all = (await copies.ListAsync(cancel)).Where(copy => order.Tags.Contains(SavedCopy.TagOf(copy.Cluster))).ToList();
        var own = all.Where(copy => copy.Subject == order.Subject).ToList();
        await copies.DeleteAsync(own, say, cancel);
        var settings = new BackupSettings { To = "", Schedule = order.Schedule, ScheduledMs = 0, Keep = order.Keep, Rate = 0 };
        var left = all.Where(copy => order.Paths.Contains(copy.Subject)).ToList();
        var expiry = Retention.ExpiryTimes(settings, left, order.Subjects ?? BackupSubjects.Unknown, now);
        var lines = order.Paths.Select(name => left.FindAll(copy => copy.Subject == name))
            .Where(some => some.Count > 0)
            .Select(some => Words(some, some.TrueForAll(copy => expiry.ContainsKey(copy.Id)) ? some.Max(copy => expiry[copy.Id]) : null));
        return string.Join(Separator, lines.Prepend(own.Count.ToString(CultureInfo.InvariantCulture)));
    }

    private static string Words(List<SavedCopy> some, DateTimeOffset? end) => string.Create(
        CultureInfo.InvariantCulture,
        $"{end?.ToUnixTimeMilliseconds() ?? 0} {some.Count} {(some.Count == 1 ? "backup" : "backups")} of {(some[0].Subject == SavedCopy.ClusterSubject ? "the cluster's state, which has the name" : some[0].Subject)}");
}
