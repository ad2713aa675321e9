using Pryvd.Agent.Data;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// Handles a full disk during a standby refresh: deletes the unfinished directory tree, and blocks further refreshes until there
/// is enough space.
/// </summary>
internal sealed class StandbySpace(StandbyFolder folder, IHomeSource source)
{
    /// <summary>
    /// After this interval, a standby refresh is retried without checking free space first. A file system that shares blocks
    /// between copies may need less space than estimated.
    /// </summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromHours(1);

    /// <summary>Path of a flag file that exists if the last standby refresh failed because the disk was full.</summary>
    private string FullFlag => $"{folder.Work}/disk-full";

    /// <summary>
    /// Runs the part of a standby refresh that writes to disk. If the disk fills up, the given directory tree is deleted. That
    /// tree must therefore not hold the completed standby copy or the pre-update snapshot.
    /// </summary>
    /// <exception cref="WorkException">The refresh failed, or there is still not enough free space.</exception>
    public async Task<CompleteCopy> RunAsync(string tree, Func<Task<CompleteCopy>> round, CancellationToken cancel)
    {
        if (File.Exists(FullFlag) && (DateTime.UtcNow - File.GetLastWriteTimeUtc(FullFlag)).Duration() < RetryInterval)
        {
            var home = new SourceReader(source, progress: null) { MaxWait = TimeSpan.Zero };
            await CopySpaceCheck.RequireAsync(home, folder.Path, copies: 1, cancel);
        }

        File.Delete(FullFlag);
        try
        {
            return await round();
        }
        catch (Exception failure) when (failure is WorkException or IOException && tree == folder.Next)
        {
            // If the directory tree is missing after it was opened, cloning the previous tree failed because the disk was full.
            if (
                new DriveInfo(folder.Path).AvailableFreeSpace < 2 * FreeSpaceGuard.MinFreeBytes
                || (File.Exists(folder.TouchedOf(tree)) && !Directory.Exists(folder.TreeOf(tree)))
            )
            {
                await Task.Run(() => Discard(tree), CancellationToken.None);
            }

            throw;
        }
    }

    /// <summary>
    /// Deletes an unfinished directory tree. Its file list is deleted first, so that the next refresh does not trust a partly
    /// deleted tree.
    /// </summary>
    private void Discard(string tree)
    {
        File.Delete(folder.FilesOf(tree));
        CopyStore.Delete(folder.TreeOf(tree));
        File.Delete(folder.TouchedOf(tree));
        File.WriteAllBytes(FullFlag, []);
    }
}
