using System.Globalization;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>Deletes all backups of one user, and finds those of whole instances that may have the user's data, too.</summary>
internal sealed class Forgetting(Repository repository, Action<string> say)
{
    /// <summary>Between the parts of the answer, which is one line.</summary>
    public const char Separator = ';';

    /// <returns>How many were deleted. Then for each instance until when there are its backups, in milliseconds since 1970 (0 for no known time), and how many there are.</returns>
    /// <exception cref="ResticException">Some may still be there.</exception>
    public async Task<string> RunAsync(BackupOrder order, DateTimeOffset now, CancellationToken cancel)
    {
        var copies = new Copies(repository);
        var all = (await copies.ListAsync(cancel).ConfigureAwait(false)).Where(copy => order.Tags.Contains(SavedCopy.TagOf(copy.Cluster))).ToList();
        var own = all.Where(copy => copy.Subject == order.Subject).ToList();
        await copies.DeleteAsync(own, say, cancel).ConfigureAwait(false);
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
