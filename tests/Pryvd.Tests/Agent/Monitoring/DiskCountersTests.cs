using Pryvd.Agent.Monitoring;
using Pryvd.Hosting;

namespace Pryvd.Tests.Agent.Monitoring;

public sealed class DiskCountersTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("pryvd-disks-").FullName;

    public DiskCountersTests()
    {
        AddDisk("dev/block/8:1", writes: 1);
        AddDisk("fs/btrfs/a/devices/sdb", writes: 10);
        AddDisk("fs/btrfs/a/devices/sdc", writes: 20);
        AddDisk("fs/btrfs/b/devices/dm-0", writes: 40);
        Write("sys/fs/btrfs/b/devices/dm-0/dm/name", "homes");
        Write("sys/fs/btrfs/features/raid56", "0");
        foreach (var (device, pool, writes) in new[] { ("8:49", "tank", 100), ("8:65", "tank", 200), ("8:81", "boot", 400) })
        {
            AddDisk($"dev/block/{device}", writes);
            Write($"run/udev/data/b{device}", $"E:ID_FS_LABEL={pool}\nE:ID_FS_TYPE=zfs_member");
        }
    }

    [Theory]
    [InlineData("ext4 /dev/sda1", 1)]
    [InlineData("btrfs /dev/sdc", 30)]
    [InlineData("btrfs /dev/mapper/homes", 40)]
    [InlineData("btrfs /dev/other", 0)]
    [InlineData("zfs tank/pryvd/homes", 300)]
    public void The_writes_of_all_disks_of_a_file_system_count_and_no_others(string mounted, long writes)
    {
        var mounts = new MountTable([
            $"30 1 0:40 / {_root} rw shared:1 - tmpfs hidden rw",
            $"31 30 0:41 / {_root} rw shared:2 - {mounted} rw",
            $"32 31 0:42 / {_root}/sy rw - tmpfs beside rw",
            "1 0 8:2 / / rw - ext4 /dev/sda2 rw",
        ]);

        var counters = DiskCounters.For(device: 8 | (1UL << 32), mounts.FileSystemOf($"{_root}/sys"), _root);

        Assert.Equal(writes, counters.ReadCompletedWrites());
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    private void AddDisk(string path, int writes) =>
        Write($"sys/{path}/stat", $"     7     0    56     3   {writes}   0   8   5");

    private void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName($"{_root}/{path}")!);
        File.WriteAllText($"{_root}/{path}", $"{text}\n");
    }
}
