using System.IO.MemoryMappedFiles;
using System.Security.Cryptography;
using Pryvd.Hosting;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Hosting;

/// <summary>A stored hash saves reading a file, and never hides a write.</summary>
public sealed class FileHashesTests : IDisposable
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(20);

    private readonly TemporaryFolder _folder = new();

    private string Cache => _folder.In("cache");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void An_edit_that_keeps_the_size_and_the_time_is_noticed_however_soon_it_follows()
    {
        var path = _folder.In("file");
        for (var round = 0; round < 200; round++)
        {
            File.WriteAllText(path, $"{round:000}");
            File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch);
            Assert.Equal(RealHashOf(path), HashOf(path));
            if (round % 100 == 0)
            {
                WaitUntilStored(path);
            }
        }
    }

    [Fact]
    public void A_write_to_a_mapped_page_that_was_dirty_is_noticed() => WriteMapped(_folder.In("file"));

    [Fact]
    public void A_write_to_a_mapped_file_in_memory_is_noticed()
    {
        var path = $"/dev/shm/{Path.GetFileName(_folder.Path)}";
        try
        {
            WriteMapped(path);
            WaitUntilStored(path);
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Fact]
    public void A_damaged_cache_counts_as_empty()
    {
        var path = _folder.In("file");
        File.WriteAllText(path, "content");
        WaitUntilStored(path);
        var stored = File.ReadAllBytes(Cache);
        stored[^1] ^= 1;
        File.WriteAllBytes(Cache, stored);

        Assert.Equal(RealHashOf(path), HashOf(path));
    }

    [Theory]
    [InlineData("/a/b=1 /a/c=1", "/a/b=1 /a/c=1", null)]
    [InlineData("/a/b=1 /a/c=1", "/a/b=2 /a/c=1", "/a/b")]
    [InlineData("/a/b=1 /ab=1", "/a/c=1 /ab=1", "/a")]
    [InlineData("/a/b=1 /ab=1", "/a/b=2 /ab=2", "")]
    [InlineData("/a/\ufffd=1 /b=1", "/b=1", "/a")]
    public void A_push_replaces_the_smallest_tree_with_all_changes(string one, string other, string? expected)
    {
        static Dictionary<string, ListedFile> Parse(string files) =>
            files.Split(' ').Select(file => file.Split('=')).ToDictionary(file => file[0], file => new ListedFile(file[1]));

        Assert.Equal(expected, FileListing.FindChangedTree(Parse(one), Parse(other)));
    }

    private static string RealHashOf(string path) => Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(path)));

    private void WriteMapped(string path)
    {
        File.WriteAllBytes(path, new byte[4_096]);
        using var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        using var map = MemoryMappedFile.CreateFromFile(
            file,
            null,
            0,
            MemoryMappedFileAccess.ReadWrite,
            HandleInheritability.None,
            leaveOpen: true
        );
        using var view = map.CreateViewAccessor();
        view.Write(0, 1);

        // Once a later file is old enough to be remembered, so is the mapped one.
        File.WriteAllText(_folder.In("later"), "content");
        WaitUntilStored(_folder.In("later"));
        HashOf(path);
        view.Write(0, 2);

        Assert.Equal(RealHashOf(path), HashOf(path));
    }

    private void WaitUntilStored(string path) =>
        Assert.True(
            SpinWait.SpinUntil(() => HashOf(path) == new FileHashes(Cache).Find("/file", FileStamp.FromPath(path)), Deadline)
        );

    private string HashOf(string path)
    {
        var hashes = new FileHashes(Cache);
        using var file = File.OpenHandle(path);
        var hash = hashes.Find("/file", FileStamp.FromPath(path)) ?? hashes.Read("/file", file);
        hashes.Save();
        return hash;
    }
}
