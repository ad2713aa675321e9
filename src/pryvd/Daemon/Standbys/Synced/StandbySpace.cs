using Pryvd.Agent.Data;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// Handles a disk that fills up while a standby copy is synced. Deletes the unfinished copy and pauses syncing until there is
/// enough space.
/// </summary>
internal sealed class StandbySpace(StandbyFolder folder, IHomeSource source)
{
    /// <summary>
    /// After this long, a standby sync is retried even if free space seems too low. A file system that shares blocks between
    /// copies may need less space than estimated.
    /// </summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromHours(1);

    /// <summary>A flag file that exists if the last sync of the standby copy failed because the disk was full.</summary>
    private string FullFlag => $"{folder.Work}/disk-full";

    /// <summary>
    /// Runs the step of a standby sync that writes to disk. If the disk fills up, the given folder is deleted. It must therefore
    /// not hold the completed standby copy or the snapshot from before an update.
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
            // If the target folder is missing although the sync had begun, the disk was too full to clone the previous copy into
            // it.
            if (
                new DataDisk(folder.Path).AvailableFreeSpace < 2 * FreeSpaceGuard.MinFreeBytes
                || new DataDisk(folder.Path).IsShortOfInodes
                || (File.Exists(folder.TouchedOf(tree)) && !Directory.Exists(folder.TreeOf(tree)))
            )
            {
                await Task.Run(() => Discard(tree), CancellationToken.None);
            }

            throw;
        }
    }

    /// <summary>
    /// Deletes an unfinished folder of the standby copy. The list of its files is deleted first, so that the next sync does not
    /// trust a partly deleted folder.
    /// </summary>
    private void Discard(string tree)
    {
        File.Delete(folder.FilesOf(tree));
        CopyStore.Delete(folder.TreeOf(tree));
        File.Delete(folder.TouchedOf(tree));
        File.WriteAllBytes(FullFlag, []);
    }
}
