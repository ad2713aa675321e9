using System.Runtime.Versioning;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Backup;

/// <summary>Makes sure that a mirrored standby has a state of the data folder from which a backup can be made.</summary>
[SupportedOSPlatform("linux")]
internal static class MirrorFlush
{
    private const int MinorBits = 20;

    /// <summary>SQLite builds this index again when it opens a database.</summary>
    private const string SqliteIndexSuffix = "-shm";

    /// <summary>Returns when a standby that is in sync has all earlier writes.</summary>
    /// <returns>
    /// False if a program can write through a memory mapping. Those writes reach the standby later than others, so it may never
    /// have a state that the folder had.
    /// </returns>
    public static bool TryFlush(string home)
    {
        using var folder = DiskFolder.Open(home);
        var device = DiskFolder.StatHandle(folder.Handle).Device;
        var numbers = $"{device >> MinorBits:x2}:{device & ((1 << MinorBits) - 1):x2}";
        var processes = Directory.GetDirectories("/proc").Where(path => char.IsAsciiDigit(Path.GetFileName(path)[0]));
        if (processes.Any(process => MayWriteToMapping(process, numbers)))
        {
            return false;
        }

        DurableFile.Flush(home);
        return true;
    }

    private static bool MayWriteToMapping(string process, string device)
    {
        try
        {
            return File.ReadLines($"{process}/maps")
                .Any(line =>
                    line.Split(' ', 5) is [_, [_, 'w', _, 's'], _, var mapped, var rest]
                    && mapped == device
                    && !rest.EndsWith(SqliteIndexSuffix, StringComparison.Ordinal)
                );
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The process has exited, or has more rights than the guard, so that it belongs to no instance.
            return false;
        }
    }
}
