using System.Globalization;

namespace Pryvd.Agent.Monitoring;

/// <summary>The kernel's counts of the writes that the disks below one file system have completed. Reading them touches no disk.</summary>
/// <param name="disks">The folders of the disks in /sys.</param>
internal sealed class DiskCounters(IReadOnlyList<string> disks)
{
    private const int CompletedWritesField = 4;

    public static DiskCounters None { get; } = new([]);

    /// <summary>Btrfs and ZFS can span several disks, so their device numbers belong to none.</summary>
    /// <param name="mount">The type and the source of the file system, as the mount table has them.</param>
    /// <param name="root">The folder that contains sys and run.</param>
    public static DiskCounters For(ulong device, (string Type, string Source) mount, string root = "") =>
        new(
            mount.Type switch
            {
                "btrfs" => FindBtrfs(root, Path.GetFileName(mount.Source)),
                "zfs" => FindZfs(root, pool: mount.Source.Split('/')[0]),
                _ => [$"{root}/sys/dev/block/{(uint)device}:{device >> 32}"],
            }
        );

    /// <summary>Returns 0 for a file system whose disks are unknown.</summary>
    public long ReadCompletedWrites() =>
        disks
            .SelectMany(disk => LinesOf($"{disk}/stat"))
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[CompletedWritesField])
            .Sum(count => long.Parse(count, CultureInfo.InvariantCulture));

    /// <summary>The daemon's sandbox has no /dev/mapper, so such names are compared with those in /sys.</summary>
    private static string[] FindBtrfs(string root, string name) =>
        EntriesOf($"{root}/sys/fs/btrfs")
            .Select(fileSystem => EntriesOf($"{fileSystem}/devices"))
            .FirstOrDefault(members =>
                members.Any(disk => Path.GetFileName(disk) == name || LinesOf($"{disk}/dm/name").Contains(name))
            )
        ?? [];

    /// <summary>udev records the pool of each disk, in a file that is named after its device number.</summary>
    private static string[] FindZfs(string root, string pool) =>
        [
            .. from disk in EntriesOf($"{root}/sys/dev/block")
            let properties = LinesOf($"{root}/run/udev/data/b{Path.GetFileName(disk)}")
            where properties.Contains("E:ID_FS_TYPE=zfs_member") && properties.Contains($"E:ID_FS_LABEL={pool}")
            select disk,
        ];

    private static string[] EntriesOf(string folder) => Read(() => Directory.GetFileSystemEntries(folder));

    private static string[] LinesOf(string path) => Read(() => File.ReadAllLines(path));

    private static string[] Read(Func<string[]> read)
    {
        try
        {
            return read();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Disks come and go, and containers hide some of these files.
            return [];
        }
    }
}
