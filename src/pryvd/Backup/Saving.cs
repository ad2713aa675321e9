using System.Runtime.Versioning;
using System.Text.Json;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Backup;

/// <summary>Creates one backup. Files that are unchanged since the previous backup are neither read nor sent again.</summary>
[SupportedOSPlatform("linux")]
internal sealed class Saving(Repository repository, Action<string> say)
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(5);

    private JsonElement? _summary;
    private long _saidAt = Environment.TickCount64;

    /// <summary>
    /// Supplies the cluster time for backup timestamps. Retention depends on these timestamps, and a machine's clock may be
    /// wrong.
    /// </summary>
    public Func<DateTimeOffset> Now { get; init; } = () => DateTimeOffset.UtcNow;

    /// <summary>Waits until the repository can accept a backup.</summary>
    /// <exception cref="ResticException">The repository is not available.</exception>
    public Task WaitAsync(CancellationToken cancel) => new Restic(repository) { Say = say, Patience = Restic.LongestOpening }.WaitAsync(cancel);

    /// <param name="folder">The directory to which the task's paths are relative.</param>
    /// <param name="before">Id of a parent backup against which files are compared by inode, size and mtime. If null, the
    /// folder's last backup is the parent and ctime is compared too.</param>
    /// <exception cref="ResticException">No complete backup was stored.</exception>
    public async Task<SavedResult> RunAsync(BackupOrder order, string folder, string? before, CancellationToken cancel)
    {
        var host = SavedCopy.HostOf(order.Subject, repository.Environment[Repository.KeyVariable]);
        var tags = string.Join(',', order.Tags.Append(SavedCopy.SizeTagOf(order.Paths.Sum(path => WholeFolder.Size(Path.Combine(folder, path))))));
        var (time, since) = (Restic.Time(Now()), await SinceAsync(before, cancel));
        if (await SaveAsync(host, since, isWhole: true) is { Length: > 0 } unread)
        {
            // An incomplete backup must never be mistaken for a good one or displace one. It is still stored, because it may be
            // all that a failing disk can provide.
            var last = await ForgetBegunAsync(order, time);
            say("some files cannot be read; backing up all other files");
            var all = await SaveAsync(SavedCopy.Incomplete + host, since.Length == 0 && last is not null ? ["--parent", last.Id] : since, isWhole: false);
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

    /// <summary>Removes a backup without pruning, so that the next backup can reuse its data.</summary>
    public Task ForgetAsync(string copy, CancellationToken cancel) => new Copies(repository).ForgetAsync([copy], say, cancel);

    /// <summary>
    /// Removes the backup that restic may have stored just before it was aborted. This cleanup cannot be cancelled.
    /// </summary>
    /// <param name="time">The timestamp of the aborted backup.</param>
    /// <returns>The newest complete backup of the same subject, or null.</returns>
    private async Task<SavedCopy?> ForgetBegunAsync(BackupOrder order, string time)
    {
        var copies = (await new Copies(repository).ListAsync(CancellationToken.None))
            .Where(copy => copy.Subject == order.Subject && order.Tags.Contains(SavedCopy.TagOf(copy.Cluster)) && !copy.IsIncomplete).ToLookup(copy => Restic.Time(copy.Time) == time);
        foreach (var begun in copies[true])
        {
            await ForgetAsync(begun.Id, CancellationToken.None);
        }

        return copies[false].FirstOrDefault();
    }

    private SavedResult Result()
    {
        var summary = _summary ?? throw new ResticException("restic exited without reporting what it saved; check the repository with 'pryvd backup list'.");
        var copy = summary.GetProperty("snapshot_id").GetString()!;
        return new SavedResult(copy, $"{Quantities.Show((long)summary.Number("total_bytes_processed"))}, {Quantities.Show((long)summary.Number("data_added"))} of it new, as backup {copy[..8]}");
    }

    /// <summary>
    /// Returns restic's options for the parent backup. If the parent has been deleted, all files are read again.
    /// </summary>
    private async Task<string[]> SinceAsync(string? before, CancellationToken cancel) => before is null ? []
        : ResticWords.CanIgnoreChanges(await new Restic(repository).AskAsync(["version"], cancel))
            && (await new Copies(repository).ListAsync(cancel)).Any(copy => copy.Id.StartsWith(before, StringComparison.Ordinal)) ? ["--parent", before, "--ignore-ctime"]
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

/// <param name="Copy">The full restic snapshot id.</param>
/// <param name="Words">A readable summary of the backup.</param>
internal sealed record SavedResult(string Copy, string Words);
