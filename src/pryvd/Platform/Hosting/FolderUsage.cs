using System.Globalization;
using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>The disk usage and last write time of a folder, excluding file systems mounted inside the folder.</summary>
/// <param name="LastWriteMs">The newest modification time of any file, or 0 if there are no files.</param>
[SupportedOSPlatform("linux")]
internal sealed record FolderUsage(long Bytes, long LastWriteMs)
{
    private const int BytesPerBlock = 512;

    /// <param name="ignoredName">Files of this name are not counted.</param>
    /// <returns>Null if the folder does not exist or the measurement was cancelled.</returns>
    public static async Task<FolderUsage?> MeasureAsync(string folder, string ignoredName, CancellationToken cancel)
    {
        if (cancel.IsCancellationRequested)
        {
            return null;
        }

        // On Btrfs, do not restrict 'find' to one file system. Each subvolume has its own device number, so 'find' would mistake
        // it for another file system and skip it.
        var entersSubvolumes = FileSystem.KindOf(folder) == FileSystemKind.Btrfs && MountTable.Read().FindIn(folder) is null;
        string[] arguments =
        [
            "-H",
            folder,
            .. entersSubvolumes ? Array.Empty<string>() : ["-xdev"],
            "-ignore_readdir_race",
            "!",
            "-name",
            ignoredName,
            "-printf",
            @"%y %b %T@ %n %i\n",
        ];
        using var find = new ChildProcess(["find", .. arguments]).Start(Pipes.Output | Pipes.Errors);
        using var stop = cancel.Register(find.Kill);
        find.BeginErrorReadLine();

        FolderUsage? usage = null;
        var linked = new HashSet<string>(StringComparer.Ordinal);
        while (await find.StandardOutput.ReadLineAsync(CancellationToken.None) is { } line && !cancel.IsCancellationRequested)
        {
            // A file with several hard links is counted once.
            if (
                line.Split(' ') is not [var type, var blocks, var seconds, var links, var inode]
                || (type == "f" && links != "1" && !linked.Add(inode))
            )
            {
                continue;
            }

            var bytes = long.Parse(blocks, CultureInfo.InvariantCulture) * BytesPerBlock;
            var writtenMs = type == "f" ? (long)(double.Parse(seconds, CultureInfo.InvariantCulture) * 1000) : 0;
            usage = new FolderUsage((usage?.Bytes ?? 0) + bytes, Math.Max(usage?.LastWriteMs ?? 0, writtenMs));
        }

        return cancel.IsCancellationRequested ? null : usage;
    }
}
