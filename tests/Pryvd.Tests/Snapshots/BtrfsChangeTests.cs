using System.Diagnostics;
using System.IO.MemoryMappedFiles;
using Pryvd.Hosting;

namespace Pryvd.Tests.Snapshots;

/// <summary>S8: on Btrfs, a sync examines only the files that the file system lists as changed, and must miss none.</summary>
[Trait("Length", "Slow")]
[Trait("requirement", "S8")]
public sealed class BtrfsChangeTests
{
    private const int Folders = 40;
    private const int FilesPerFolder = 50;

    [DiskTheory]
    [InlineData("btrfs", 1)]
    [InlineData("btrfs,noatime,nodatacow", 2)]
    public async Task Changes_to_holes_preallocated_space_and_inline_data_reach_the_standby(string fileSystem, int seed)
    {
        using var lab = new SnapshotLab(fileSystem, fileSystem);
        var random = new Random(seed);
        string[] changes =
        [
            "echo $2 >$1; sync $1; truncate -s 2M $1",
            "rm $1; fallocate -l 2M $1",
            "fallocate -o $2 -l $3 $1",
            "fallocate --punch-hole -o $2 -l $3 $1",
            "fallocate --zero-range -o $2 -l $3 $1",
            "truncate -s $2 $1; truncate -s 2M $1",
            "yes $2 | head -c $3 | dd of=$1 seek=$2 oflag=seek_bytes conv=notrunc status=none",
            "yes $2 | dd of=$1 bs=4096 seek=$(($2 / 4096)) count=9 iflag=fullblock oflag=direct conv=notrunc status=none",
        ];
        foreach (var change in (string[])[changes[0], .. changes, .. random.GetItems(changes, 40)])
        {
            SnapshotLab.Run(
                "sh",
                "-ec",
                change,
                "sh",
                $"{lab.Home}/log",
                $"{random.Next(2 << 20)}",
                $"{random.Next(1, 1 << 20)}"
            );
            await lab.RoundAsync();
            Assert.Equal((change, ""), (change, lab.CompareWith(lab.Home)));
        }
    }

    [DiskTheory]
    [InlineData(1)]
    public async Task Every_kind_of_change_is_noticed_and_reaches_the_standby(int seed)
    {
        using var lab = new SnapshotLab("btrfs,noatime,nodatacow", "btrfs,noatime,nodatacow");
        var random = new Random(seed);
        for (var number = 0; number < Folders * FilesPerFolder; number++)
        {
            var folder = Directory.CreateDirectory($"{lab.Home}/top/{number / FilesPerFolder}/inner").FullName;
            await File.WriteAllBytesAsync($"{folder}/{number % FilesPerFolder}", new byte[number % 10 == 0 ? 10_000 : 100]);
        }

        using var map = MemoryMappedFile.CreateFromFile(
            new FileStream($"{lab.Home}/top/0/mapped", FileMode.Create, FileAccess.ReadWrite, FileShare.ReadWrite),
            null,
            1 << 16,
            MemoryMappedFileAccess.ReadWrite,
            default,
            leaveOpen: false
        );
        using var view = map.CreateViewAccessor();
        var linked = AnyFile();
        (string Name, Action Run)[] changes =
        [
            ("mapped write", () => view.Write(8, random.NextInt64())),
            ("second mapped write", () => view.Write(8, random.NextInt64())),
            ("overwrite with the same time", () =>
                Shell("t=$(stat -c %y $1); printf x | dd of=$1 conv=notrunc status=none; touch -d \"$t\" $1")
            ),
            ("append", () => File.AppendAllText(AnyFile(), "more")),
            ("mode", () => Shell("chmod 600 $1")),
            ("owner", () => Shell("chown 12:34 $1")),
            ("new file", () => Shell("echo new >$1.new")),
            ("deletion", () => File.Delete(AnyFile())),
            ("replacement by another old file", () => File.Move(AnyFile(), AnyFile(), overwrite: true)),
            ("hard link", () => SnapshotLab.Run("ln", linked, $"{AnyFile()}.link")),
            ("change beside a hard link", () => File.WriteAllText($"{linked}.beside", "x")),
            ("write through a hard link", () => File.AppendAllText(linked, "shared")),
            ("deletion of the first link", () => File.Delete(linked)),
            ("exchange of two folders", () => Shell($"cd {lab.Home}/top; mv 3 x; mv 4 3; mv x 4")),
        ];
        await SettleAsync();
        foreach (var (name, change) in changes)
        {
            change();
            Assert.True(HasChanged(), $"the {name} was not noticed");
            await lab.RoundAsync();
            Assert.Equal((name, 1, ""), (name, lab.Pauses, lab.CompareWith(lab.Home)));
            await SettleAsync();
        }

        // Damage to the standby is found as well.
        await File.AppendAllTextAsync($"{lab.CompleteTree}/top/7/inner/7", "foreign");
        await lab.RoundAsync();
        Assert.Equal("", lab.CompareWith(lab.Home));

        string AnyFile() =>
            random.GetItems(
                Directory.GetFiles($"{lab.Home}/top/{random.Next(8, Folders)}/inner").Order(StringComparer.Ordinal).ToArray(),
                1
            )[0];

        void Shell(string script) => SnapshotLab.Run("sh", "-ec", script, "sh", AnyFile());

        bool? HasChanged()
        {
            DurableFile.FlushAll(lab.Home);
            return lab.State.HasChanged(lab.Home);
        }

        // A sync trusts no recent change time, and would find the next change to such a file anyway.
        async Task SettleAsync()
        {
            var started = Stopwatch.GetTimestamp();
            do
            {
                Assert.True(
                    Stopwatch.GetElapsedTime(started) < TimeSpan.FromMinutes(2),
                    "the syncs never recorded all change times"
                );
                await lab.RoundAsync();
            } while (!Pryvd.Snapshots.ManifestFile.Load(lab.State.ManifestFile, "boot")!.Root.HasAllChangeTimes());
            await lab.RoundAsync();
            Assert.Equal((false, 0), (HasChanged(), lab.Pauses));
        }
    }
}
