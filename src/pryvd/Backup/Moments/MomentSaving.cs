using System.Diagnostics;
using Pryvd.Hosting;

namespace Pryvd.Backup.Moments;

/// <summary>
/// Backs up the files of a running instance as of one point in time. A local copy is updated while the instance runs and
/// completed while the instance is frozen. The instance then resumes, and the copy is backed up.
/// </summary>
/// <param name="saving">Writes to the repository.</param>
/// <param name="home">The instance's data folder.</param>
/// <param name="hold">Runs an action while writes are blocked. Returns why the freeze ended early, or null.</param>
internal sealed class MomentSaving(Saving saving, BackupOrder order, string home, Func<Func<CancellationToken, Task>, CancellationToken, Task<string?>> hold)
{
    private const int MostTries = 3;
    private const int MostRounds = 5;

    /// <summary>
    /// Live passes repeat until one is this fast, because the frozen pass takes about as long as the last live pass.
    /// </summary>
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(200);

    /// <returns>A summary of the backup, or the reason why no snapshot could be taken and nothing was stored.</returns>
    /// <exception cref="ResticException">The repository did not accept the backup.</exception>
    public async Task<(string? Saved, string Why)> RunAsync(CancellationToken cancel)
    {
        for (var attempt = 1; attempt <= MostTries; attempt++)
        {
            try
            {
                if (await OnceAsync(cancel) is { } outcome)
                {
                    return outcome;
                }
            }
            catch (IOException failure)
            {
                return (null, failure.Message);
            }
        }

        return (null, "files that had been unchanged for a long time were modified during the backup");
    }

    /// <returns>Null if the instance modified a file that is hard-linked into the copy. The next attempt copies that
    /// file.</returns>
    private async Task<(string? Saved, string Why)?> OnceAsync(CancellationToken cancel)
    {
        var copy = $"{order.Beside}/home";
        SavedResult? saved = null;
        IReadOnlySet<ulong> files;
        try
        {
            WholeFolder.Delete(order.Beside);
            Directory.CreateDirectory(order.Beside, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            Directory.CreateDirectory(copy);
            var before = SavedBefore.Read(order.Before);
            var tree = new TreeCopy(home, copy, DateTimeOffset.UtcNow, before?.Ended) { SavedIdentities = before?.Files ?? new HashSet<ulong>() };
            if (await TakeAsync(tree, cancel) is { } why)
            {
                return (null, why);
            }

            (files, var hasReusedIdentity) = tree.Identities();
            var parent = hasReusedIdentity ? null : before?.Copy;
            saved = await saving.RunAsync(order with { Tags = [.. order.Tags, SavedCopy.OneMomentTag] }, copy, parent, cancel);
            if (tree.HasLeak())
            {
                await saving.ForgetAsync(saved.Copy, cancel);
                return null;
            }
        }
        finally
        {
            WholeFolder.Delete(order.Beside);
        }

        try
        {
            new SavedBefore(saved.Copy, DateTimeOffset.UtcNow, files).Write(order.Before);
        }
        catch (IOException)
        {
            // The backup succeeded. Without this record the next backup only reads more than necessary.
        }

        return (saved.Words, "");
    }

    /// <returns>Why the copy is not a consistent snapshot, or null if it is.</returns>
    private async Task<string?> TakeAsync(TreeCopy tree, CancellationToken cancel)
    {
        string? why = null;
        for (var attempt = 1; attempt <= MostTries; attempt++)
        {
            var began = 0L;
            for (var round = 1; round == 1 || (round <= MostRounds && Stopwatch.GetElapsedTime(began) > Short); round++)
            {
                began = Stopwatch.GetTimestamp();
                tree.Update(isStill: false, cancel);
            }

            why = await hold(stop => Task.Run(() => tree.Update(isStill: true, stop), stop), cancel);
            if (why is null)
            {
                break;
            }
        }

        return why;
    }
}
