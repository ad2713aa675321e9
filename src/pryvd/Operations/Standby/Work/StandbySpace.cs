using Pryvd.Agent.Data;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// Frees the space of a tree that a round could not finish on a full disk, and keeps later rounds from filling it again.
/// </summary>
internal sealed class StandbySpace(StandbyFolder folder, IHomeSource source)
{
    /// <summary>
    /// After this time a round is tried whatever the sizes say: a file system that shares data needs less space.
    /// </summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromHours(1);

    /// <summary>Exists while the last round has failed for lack of space.</summary>
    private string FullFlag => $"{folder.Work}/disk-full";

    /// <summary>Runs the part of a round that writes to a tree, which is neither the complete nor the pre-update one.</summary>
    /// <exception cref="WorkException">The round failed, or there is still too little space for it.</exception>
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
            // A tree that is missing could not be created from the complete one, which has the same cause.
            if (
                new DriveInfo(folder.Path).AvailableFreeSpace < 2 * FreeSpaceGuard.MinFreeBytes
                || !Directory.Exists(folder.TreeOf(tree))
            )
            {
                await Task.Run(() => Discard(tree), CancellationToken.None);
            }

            throw;
        }
    }

    /// <summary>The list goes first: without it the next round does not trust what an interrupted deletion has left.</summary>
    private void Discard(string tree)
    {
        File.Delete(folder.FilesOf(tree));
        CopyStore.Delete(folder.TreeOf(tree));
        File.Delete(folder.TouchedOf(tree));
        File.WriteAllBytes(FullFlag, []);
    }
}
