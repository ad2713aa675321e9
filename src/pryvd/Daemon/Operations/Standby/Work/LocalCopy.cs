using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Copies a directory tree on the same disk. The copy takes no extra space if the file system supports reflinks.
/// </summary>
internal static class LocalCopy
{
    private static readonly TimeSpan CopyTimeout = TimeSpan.FromHours(12);

    /// <summary>
    /// Copies a directory tree while monitoring free disk space. On failure the partial result is deleted, so that the disk does
    /// not stay full.
    /// </summary>
    /// <param name="driver">Runs the command. If null, the command runs as a child of this daemon.</param>
    /// <param name="to">The destination, which must not exist yet.</param>
    /// <exception cref="WorkException">Copying failed, or there is not enough free space.</exception>
    public static Task CopyAsync(IDriver? driver, string from, string to, CancellationToken cancel) =>
        CopyAsync(driver, from, to, "--reflink=auto", cancel);

    /// <summary>
    /// Creates a writable copy of a folder that shares all disk blocks with the original. The original must not be written to
    /// meanwhile.
    /// </summary>
    /// <param name="driver">Runs the command. If null, the command runs as a child of this daemon.</param>
    /// <param name="to">The destination, which must not exist yet.</param>
    /// <returns>False if the file system cannot share blocks.</returns>
    /// <exception cref="WorkException">Copying failed. Nothing is left at the destination.</exception>
    public static async Task<bool> TryShareAsync(IDriver? driver, string from, string to, CancellationToken cancel)
    {
        if (!Reflinks.AreSupported(Path.GetDirectoryName(to)!))
        {
            return false;
        }

        await CopyAsync(driver, from, to, "--reflink=always", cancel);
        return true;
    }

    private static async Task CopyAsync(IDriver? driver, string from, string to, string reflink, CancellationToken cancel)
    {
        if (await Task.Run(() => Subvolumes.TrySnapshot(from, to), cancel))
        {
            return;
        }

        using var freeSpace = new FreeSpaceGuard(Path.GetDirectoryName(to)!, cancel);
        var isComplete = false;
        try
        {
            var command = new BoundedCommand(
                ["/bin/cp", "-a", reflink, "--", from, to],
                new Dictionary<string, string> { ["PATH"] = Rsync.SearchPath, ["LC_ALL"] = "C" },
                "/"
            )
            {
                Driver = driver,
                Timeout = CopyTimeout,
                MaxOutput = 500,
                IncludesStderr = true,
            };
            var end = await command.RunAsync(freeSpace.Token);
            isComplete = end.ExitCode == 0;
            if (!isComplete)
            {
                throw new WorkException($"{from} could not be copied: {end.Output.Trim()}");
            }
        }
        catch (OperationCanceledException) when (freeSpace.AbortReason is not null)
        {
            throw new WorkException(freeSpace.AbortReason);
        }
        finally
        {
            if (!isComplete && !cancel.IsCancellationRequested)
            {
                await Task.Run(() => CopyStore.Delete(to), CancellationToken.None);
            }
        }
    }
}
