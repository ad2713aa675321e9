using System.Diagnostics;
using Pryvd.Hosting;

namespace Pryvd.Backup.Moments;

/// <summary>
/// Saves the files of an instance that runs, as they were at one moment. A copy beside them is brought up to date while the instance writes, and finished while it stands still.
/// Then it goes on, and the copy is saved.
/// </summary>
/// <param name="saving">Reaches the place.</param>
/// <param name="order">What to save.</param>
/// <param name="home">Where it is.</param>
/// <param name="hold">Does something while nothing writes to the files; says why that was not kept up, or null.</param>
internal sealed class MomentSaving(Saving saving, BackupOrder order, string home, Func<Func<CancellationToken, Task>, CancellationToken, Task<string?>> hold)
{
    private const int MostTries = 3;
    private const int MostRounds = 5;

    /// <summary>What the last round before the moment may take, as the moment itself takes about as long.</summary>
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(200);

    /// <returns>What was saved, for people; else why there is no such copy, and nothing was kept.</returns>
    /// <exception cref="ResticException">The place does not take it.</exception>
    public async Task<(string? Saved, string Why)> RunAsync(CancellationToken cancel)
    {
        for (var attempt = 1; attempt <= MostTries; attempt++)
        {
            try
            {
                if (await OnceAsync(cancel).ConfigureAwait(false) is { } outcome)
                {
                    return outcome;
                }
            }
            catch (IOException failure)
            {
                return (null, failure.Message);
            }
        }

        return (null, "files that had rested for long were written to just then");
    }

    /// <returns>Null when a file was written to that the copy shares with the instance. Next time it is copied.</returns>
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
            if (await TakeAsync(tree, cancel).ConfigureAwait(false) is { } why)
            {
                return (null, why);
            }

            (files, var hasReusedIdentity) = tree.Identities();
            var parent = hasReusedIdentity ? null : before?.Copy;
            saved = await saving.RunAsync(order with { Tags = [.. order.Tags, SavedCopy.OneMomentTag] }, copy, parent, cancel).ConfigureAwait(false);
            if (tree.HasLeak())
            {
                await saving.ForgetAsync(saved.Copy, cancel).ConfigureAwait(false);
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
            // The backup is made. The next one reads more than it has to.
        }

        return (saved.Words, "");
    }

    /// <returns>Why the copy is not of one moment; null when it is.</returns>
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

            why = await hold(stop => Task.Run(() => tree.Update(isStill: true, stop), stop), cancel).ConfigureAwait(false);
            if (why is null)
            {
                break;
            }
        }

        return why;
    }
}
