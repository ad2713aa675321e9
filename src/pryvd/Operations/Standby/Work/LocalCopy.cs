using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// Copies a directory tree on the same disk. The copy takes no extra space if the file system supports reflinks.
/// </summary>
internal static class LocalCopy
{
    private static readonly TimeSpan Longest = TimeSpan.FromHours(12);

    /// <summary>
    /// Free space may have shrunk since it was checked. A partial copy is deleted, so that the disk does not stay full.
    /// </summary>
    /// <param name="driver">Runs the command. If null, it runs as a child of this daemon.</param>
    /// <param name="to">The destination, which must not exist yet.</param>
    /// <exception cref="WorkException">The copy failed, or there is not enough free space.</exception>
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
            var end = await command.RunAsync(room.Token);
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
                await Task.Run(() => CopyStore.Delete(to), CancellationToken.None);
            }
        }
    }
}
