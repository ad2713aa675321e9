using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>Copies a tree to another place on the same disk. That costs no room where the file system can share files.</summary>
internal static class LocalCopy
{
    private static readonly TimeSpan Longest = TimeSpan.FromHours(12);

    /// <summary>Others may have taken the room since somebody looked for it. What is there only in part is deleted, so that the disk does not stay full.</summary>
    /// <param name="driver">Runs it; null for a child of this daemon.</param>
    /// <param name="from">The tree.</param>
    /// <param name="to">There is nothing yet.</param>
    /// <param name="cancel">Gives up.</param>
    /// <exception cref="WorkException">It cannot be copied, or there is no room.</exception>
    public static async Task MakeAsync(IDriver? driver, string from, string to, CancellationToken cancel)
    {
        using var room = new RoomWatch(Path.GetDirectoryName(to)!, cancel);
        var isWhole = false;
        try
        {
            var command = new BoundedCommand(["/bin/cp", "-a", "--reflink=auto", "--", from, to], new Dictionary<string, string> { ["PATH"] = Rsync.SearchPath, ["LC_ALL"] = "C" }, "/")
            {
                Driver = driver, Timeout = Longest, MaxOutput = 500, KeepsErrors = true,
            };
            var end = await command.RunAsync(room.Token).ConfigureAwait(false);
            isWhole = end.ExitCode == 0;
            if (!isWhole)
            {
                throw new WorkException($"{from} could not be copied: {end.Output.Trim()}");
            }
        }
        catch (OperationCanceledException) when (room.Refusal is not null)
        {
            throw new WorkException(room.Refusal);
        }
        finally
        {
            if (!isWhole && !cancel.IsCancellationRequested)
            {
                await Task.Run(() => CopyStore.Delete(to), CancellationToken.None).ConfigureAwait(false);
            }
        }
    }
}
