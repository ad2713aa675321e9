using System.Security.Cryptography;
using Pryvd.Backup.Snapshots;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

/// <summary>The snapshot of a pull lacks exactly the files that the client has at the moment of the pause.</summary>
public sealed class ClientFilesTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_file_that_changes_after_it_was_left_out_is_copied()
    {
        var (data, copy) = (Directory.CreateDirectory(_folder.In("home/data")), Directory.CreateDirectory(_folder.In("copy")));
        string[] names = ["deleted", "differing", "edited", "renamed", "same"];
        Array.ForEach(names, name => File.WriteAllText($"{data}/{name}", name == "differing" ? "2" : "1"));
        var known = new ListedFile(MountedFile.FingerprintOfFile(SHA256.HashData("1"u8), isExecutable: false)) { Length = 1 };
        var client = new ClientFiles(_folder.In("home"), ["data"], names.ToDictionary(name => $"0/{name}", _ => known));
        var hashes = new FileHashes(_folder.In("probe"));
        using var last = File.OpenHandle($"{data}/same");
        Assert.True(
            SpinWait.SpinUntil(
                () => hashes.Read("", last) == hashes.Find("", FileStamp.FromHandle(last)),
                TimeSpan.FromSeconds(20)
            )
        );
        var tree = new TreeCopy(data.FullName, copy.FullName, DateTimeOffset.UnixEpoch, readAt: DateTimeOffset.UnixEpoch)
        {
            MinFreeBytes = 0,
            Omits = (path, file, stat) => client.IsUnneeded($"data/{path}", file, stat),
        };
        tree.Update(isFrozen: false, CancellationToken.None);
        Assert.Equal(["differing"], copy.GetFiles().Select(file => file.Name));

        File.Delete($"{data}/deleted");
        File.WriteAllText($"{data}/edited", "3");
        File.Move($"{data}/renamed", $"{data}/new");
        tree.Update(isFrozen: true, CancellationToken.None);

        var copied = copy.GetFiles().Select(file => $"{file.Name}={File.ReadAllText(file.FullName)}");
        Assert.Equal(["differing=2", "edited=3", "new=1"], copied.Order(StringComparer.Ordinal));
        Assert.Equal(["same"], tree.Omitted.Select(file => file.Path));
    }
}
