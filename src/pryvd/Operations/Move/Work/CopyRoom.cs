using System.Globalization;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>Whether a home of another node has room on a disk of this one.</summary>
internal static class CopyRoom
{
    /// <summary>Left to the log and the state of this node.</summary>
    private const long SpareBytes = 256L << 20;

    /// <summary>Whether there is room for one more copy of a folder beside it.</summary>
    public static bool IsThereFor(string folder) => WholeFolder.Size(folder) <= new DriveInfo(folder).AvailableFreeSpace - SpareBytes;

    /// <param name="source">The node that has the home.</param>
    /// <param name="folder">On the disk where it will be.</param>
    /// <param name="copies">So many of it.</param>
    /// <param name="cancel">Gives up.</param>
    /// <exception cref="WorkException">There is none, or nobody knows.</exception>
    public static async Task RequireAsync(SourceWords source, string folder, int copies, CancellationToken cancel)
    {
        var (needed, free) = (copies * await SizeAsync(source, cancel).ConfigureAwait(false), new DriveInfo(folder).AvailableFreeSpace - SpareBytes);
        if (needed > free)
        {
            throw new WorkException(string.Create(CultureInfo.InvariantCulture, $"there is no room: the data takes {needed >> 20} MiB, and {Math.Max(0, free) >> 20} MiB of the disk can be used"));
        }
    }

    private static async Task<long> SizeAsync(SourceWords source, CancellationToken cancel)
    {
        var said = Stream.Null;
        _ = await source.ReadAsync(HomeCopy.Size, () => said = new MemoryStream(), source.MaxWait, cancel).ConfigureAwait(false);
        return long.TryParse(Encoding.UTF8.GetString(((MemoryStream)said).ToArray()).Split('\t')[0], CultureInfo.InvariantCulture, out var size) ? size
            : throw new WorkException($"node {source.Name} does not say how much data there is");
    }
}
