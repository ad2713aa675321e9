using System.Runtime.Versioning;
using System.Text.Json;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>Makes one backup. What did not change since the one before is neither read nor sent again.</summary>
[SupportedOSPlatform("linux")]
internal sealed class Saving(Repository repository, Action<string> say)
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(5);

    private JsonElement? _summary;
    private long _saidAt = Environment.TickCount64;

    /// <summary>When backups are made, as the cluster knows it: by their times the oldest ones are deleted, and a machine's clock may be wrong.</summary>
    public Func<DateTimeOffset> Now { get; init; } = () => DateTimeOffset.UtcNow;

    /// <summary>Returns when backups can be made.</summary>
    /// <exception cref="ResticException">They cannot.</exception>
    public Task WaitAsync(CancellationToken cancel) => new Restic(repository) { Say = say, Patience = Restic.LongestOpening }.WaitAsync(cancel);

    /// <param name="order">What to save.</param>
    /// <param name="folder">Where its paths begin.</param>
    /// <param name="before">A backup whose files are taken for unchanged by their number, size and time of writing. Null to look also at the time that the kernel sets, in the last backup of this folder.</param>
    /// <param name="cancel">Ends it.</param>
    /// <exception cref="ResticException">Nothing was kept.</exception>
    public async Task<SavedResult> RunAsync(BackupOrder order, string folder, string? before, CancellationToken cancel)
    {
        var host = SavedCopy.HostOf(order.Subject, repository.Environment[Repository.KeyVariable]);
        var tags = string.Join(',', order.Tags.Append(SavedCopy.SizeTagOf(order.Paths.Sum(path => WholeFolder.Size(Path.Combine(folder, path))))));
        var (time, since) = (Restic.Time(Now()), await SinceAsync(before, cancel).ConfigureAwait(false));
        if (await SaveAsync(host, since, isWhole: true).ConfigureAwait(false) is { Length: > 0 } unread)
        {
            // A copy that lacks files must never be taken for a good one, nor take its place. It may be all that a bad disk still gives.
            var last = await ForgetBegunAsync(order, time).ConfigureAwait(false);
            say("some files cannot be read; all others are saved now");
            var all = await SaveAsync(SavedCopy.Incomplete + host, since.Length == 0 && last is not null ? ["--parent", last.Id] : since, isWhole: false).ConfigureAwait(false);
            throw new ResticException($"Some files could not be read. Backup {Result().Copy[..8]} has all others and is marked as incomplete: {ResticWords.Last(all.Length > 0 ? all : unread)}");
        }

        var result = Result();
        if (!(await new Copies(repository).ListIdsAsync(cancel)).Any(id => id.StartsWith(result.Copy, StringComparison.Ordinal)))
        {
            throw new ResticException($"restic reported backup {result.Copy[..8]} as saved, but {repository.Place} does not have it.");
        }

        return result;

        Task<string> SaveAsync(string name, string[] parent, bool isWhole) =>
            new Restic(repository) { Say = say, Input = string.Concat(order.Paths.Select(path => path + '\0')), EndsAtUnread = isWhole }
                .RunAsync(["backup", "--json", "--host", name, "--tag", tags, "--time", time, .. parent, "--files-from-raw", "-"], folder, Hear, cancel);
    }

    /// <summary>Its data stays for the next backup.</summary>
    public Task ForgetAsync(string copy, CancellationToken cancel) => new Copies(repository).ForgetAsync([copy], say, cancel);

    /// <summary>Restic may have kept the backup in the moment before it was ended. So nobody can cancel this.</summary>
    /// <param name="order">What was to be saved.</param>
    /// <param name="time">Which the backup was given.</param>
    /// <returns>The newest whole backup of the same subject; null for none.</returns>
    private async Task<SavedCopy?> ForgetBegunAsync(BackupOrder order, string time)
    {
        var copies = (await new Copies(repository).ListAsync(CancellationToken.None).ConfigureAwait(false))
            .Where(copy => copy.Subject == order.Subject && order.Tags.Contains(SavedCopy.TagOf(copy.Cluster)) && !copy.IsIncomplete).ToLookup(copy => Restic.Time(copy.Time) == time);
        foreach (var begun in copies[true])
        {
            await ForgetAsync(begun.Id, CancellationToken.None).ConfigureAwait(false);
        }

        return copies[false].FirstOrDefault();
    }

    private SavedResult Result()
    {
        var summary = _summary ?? throw new ResticException("restic ended without a word on what it saved; look at the place with 'pryvd backup list'.");
        var copy = summary.GetProperty("snapshot_id").GetString()!;
        return new SavedResult(copy, $"{Quantities.Show((long)summary.Number("total_bytes_processed"))}, {Quantities.Show((long)summary.Number("data_added"))} of it new, as backup {copy[..8]}");
    }

    /// <summary>The backup before may be deleted by now, and then all is read again.</summary>
    private async Task<string[]> SinceAsync(string? before, CancellationToken cancel) => before is null ? []
        : ResticWords.CanIgnoreChanges(await new Restic(repository).AskAsync(["version"], cancel).ConfigureAwait(false))
            && (await new Copies(repository).ListAsync(cancel).ConfigureAwait(false)).Any(copy => copy.Id.StartsWith(before, StringComparison.Ordinal)) ? ["--parent", before, "--ignore-ctime"]
        : ["--force"];

    private void Hear(string line)
    {
        _summary = ResticWords.Message(line, "summary") ?? _summary;
        if (Environment.TickCount64 - _saidAt < Pace.TotalMilliseconds || ResticWords.Message(line, "status") is not { } status)
        {
            return;
        }

        _saidAt = Environment.TickCount64;
        var left = (long)status.Number("seconds_remaining") is > 0 and var seconds ? $", {seconds} s left" : "";
        say($"{status.Number("percent_done"):P0} of {Quantities.Show((long)status.Number("total_bytes"))}{left}");
    }
}

/// <param name="Copy">Restic's id, in full.</param>
/// <param name="Words">What was saved, for people.</param>
internal sealed record SavedResult(string Copy, string Words);
