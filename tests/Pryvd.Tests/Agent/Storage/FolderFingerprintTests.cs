using Pryvd.Agent.Storage;
using Pryvd.Tests.Snapshots;

namespace Pryvd.Tests.Agent.Storage;

[Trait("Length", "Slow")]
public sealed class FolderFingerprintTests
{
    private const int MaxEntries = 10;

    [DiskTheory]
    [InlineData("echo longer >inner/file")]
    [InlineData("chmod 600 inner/file")]
    [InlineData("chown 1 inner/file")]
    [InlineData("ln -sfn elsewhere link")]
    [InlineData("mv inner/file inner/other")]
    [InlineData("rm inner/file")]
    public void A_copy_has_the_attributes_of_the_original_until_it_is_changed(string change)
    {
        using var disk = new PrivateDisk("btrfs");
        var (original, copy) = ($"{disk.Folder}/original", $"{disk.Folder}/copy");
        Run(disk, "mkdir -p original/inner; echo text >original/inner/file; ln -s inner original/link; cp -a original copy");
        var before = FolderFingerprint.Read(original, MaxEntries);

        Assert.Equal(before, FolderFingerprint.Read(original, MaxEntries));
        Assert.Equal(before.Attributes, FolderFingerprint.Read(copy, MaxEntries).Attributes);
        Assert.NotEqual(before.Versions, FolderFingerprint.Read(copy, MaxEntries).Versions);

        Run(disk, $"cd copy; {change}");
        Assert.NotEqual(before.Attributes, FolderFingerprint.Read(copy, MaxEntries).Attributes);
    }

    [DiskTheory]
    [InlineData("btrfs subvolume create home/inner", "contains a mount or a subvolume")]
    [InlineData("cd home; touch 1 2 3 4 5 6 7 8 9 10", "more than 10 files")]
    public void A_folder_that_cannot_be_converted_is_refused(string fill, string reason)
    {
        using var disk = new PrivateDisk("btrfs");
        Run(disk, $"mkdir home; {fill}");

        var failure = Assert.Throws<IOException>(() => FolderFingerprint.Read($"{disk.Folder}/home", MaxEntries));

        Assert.Contains(reason, failure.Message, StringComparison.Ordinal);
    }

    private static void Run(PrivateDisk disk, string script) =>
        SnapshotLab.Run([.. disk.Enter, "sh", "-ec", $"cd {disk.Shared}/../direct; {script}"]);
}
