using System.Formats.Tar;
using Pryvd.Agent.Exec;
using Pryvd.Cli.Client;
using Pryvd.Snapshots;

namespace Pryvd.Tests.Cli;

/// <summary>The local half of <c>pryvd cp</c>.</summary>
public sealed class FileArchiveTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-cp-").FullName;
    private readonly List<string> _skipped = [];

    private FileArchive Archive => field ??= new FileArchive(_skipped.Add, CancellationToken.None);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_folder_keeps_its_hidden_files_links_and_permissions()
    {
        Directory.CreateDirectory($"{_folder}/from/empty");
        await File.WriteAllTextAsync($"{_folder}/from/.run", "text");
        File.SetUnixFileMode($"{_folder}/from/.run", UnixFileMode.UserRead | UnixFileMode.UserExecute | UnixFileMode.SetUser);
        File.CreateSymbolicLink($"{_folder}/from/up", "..");
        using var tar = new MemoryStream();

        Archive.Pack($"{_folder}/from", "name", tar);
        await Archive.UnpackAsync(new MemoryStream(tar.ToArray()), "name", $"{_folder}/to");

        Assert.Equal("text", await File.ReadAllTextAsync($"{_folder}/to/.run"));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserExecute, File.GetUnixFileMode($"{_folder}/to/.run"));
        Assert.Equal("..", new FileInfo($"{_folder}/to/up").LinkTarget);
        Assert.True(Directory.Exists($"{_folder}/to/empty"));
    }

    [Fact]
    public async Task A_line_break_in_a_name_or_an_attribute_of_a_backup_does_not_fail_the_copy()
    {
        // The writer refuses line breaks too, so they replace a placeholder afterwards.
        var attributes = new Dictionary<string, string> { ["SCHILY.xattr.user.comment"] = "one|two" };
        using var tar = new MemoryStream();
        await using (var writer = new TarWriter(tar, leaveOpen: true))
        {
            await writer.WriteEntryAsync(
                new PaxTarEntry(TarEntryType.RegularFile, "name/\u00e9|f", attributes)
                {
                    DataStream = new MemoryStream("data"u8.ToArray()),
                }
            );
            await writer.WriteEntryAsync(new PaxTarEntry(TarEntryType.SymbolicLink, "name/link") { LinkName = "\u00e9|f" });
        }

        var bytes = tar.ToArray();
        bytes.AsSpan().Replace((byte)'|', (byte)'\n');
        await Archive.UnpackAsync(new MemoryStream(bytes), "name", $"{_folder}/to");

        Assert.Equal("data", await File.ReadAllTextAsync($"{_folder}/to/\u00e9\nf"));
        Assert.Equal("\u00e9\nf", new FileInfo($"{_folder}/to/link").LinkTarget);
    }

    [Theory]
    [InlineData("name/../beside")]
    [InlineData("beside")]
    [InlineData("name/up")]
    [InlineData("name/M\ufffdller")]
    [InlineData("name/up/beside")]
    public async Task An_entry_that_cannot_be_written_as_it_is_named_leaves_nothing_behind(string path)
    {
        var link = new GnuTarEntry(TarEntryType.SymbolicLink, "name/up") { LinkName = ".." };

        await Assert.ThrowsAsync<InvalidDataException>(() => UnpackAsync(link, new GnuTarEntry(TarEntryType.RegularFile, path)));

        Assert.Empty(Directory.GetFileSystemEntries(_folder));
    }

    [Fact]
    public async Task A_file_replaces_a_link_and_a_pipe_is_skipped()
    {
        await File.WriteAllTextAsync($"{_folder}/beside", "kept");

        await UnpackAsync(new GnuTarEntry(TarEntryType.SymbolicLink, "name/a") { LinkName = "../beside" });
        await UnpackAsync(
            new GnuTarEntry(TarEntryType.RegularFile, "name/a") { DataStream = new MemoryStream("new"u8.ToArray()) },
            new GnuTarEntry(TarEntryType.HardLink, "name/b") { LinkName = "name/a" },
            new GnuTarEntry(TarEntryType.Fifo, "name/pipe")
        );

        Assert.Equal("kept", await File.ReadAllTextAsync($"{_folder}/beside"));
        Assert.Equal("new", await File.ReadAllTextAsync($"{_folder}/to/b"));
        Assert.Equal(["name/pipe"], _skipped);
    }

    [Fact]
    public async Task The_destination_never_becomes_a_link()
    {
        await Assert.ThrowsAsync<InvalidDataException>(() =>
            UnpackAsync(new GnuTarEntry(TarEntryType.SymbolicLink, "name") { LinkName = "/" })
        );

        Assert.Empty(Directory.GetFileSystemEntries(_folder));
    }

    [Fact]
    public async Task A_failed_download_keeps_the_existing_file()
    {
        await File.WriteAllTextAsync($"{_folder}/file", "kept");
        var pipe = new System.IO.Pipelines.Pipe();
        await pipe.Writer.CompleteAsync(new IOException("cut off"));

        await Assert.ThrowsAsync<IOException>(() =>
            Archive.WriteAsync(pipe.Reader.AsStream(), $"{_folder}/file", UnixFileMode.UserRead, default)
        );

        Assert.Equal("kept", await File.ReadAllTextAsync(Assert.Single(Directory.GetFileSystemEntries(_folder))));
    }

    [Fact]
    public async Task An_archive_that_is_cut_off_anywhere_changes_nothing_on_either_side()
    {
        Directory.CreateDirectory($"{_folder}/from/inner");
        Directory.CreateDirectory($"{_folder}/to");
        await File.WriteAllTextAsync($"{_folder}/from/a", "new");
        await File.WriteAllTextAsync($"{_folder}/from/inner/b", new string('x', 1_024));
        await File.WriteAllTextAsync($"{_folder}/to/a", "old");
        using var tar = new MemoryStream();
        Archive.Pack($"{_folder}/from", "", tar);
        using var target = DiskFolder.Open($"{_folder}/to");

        for (var length = 0; length <= tar.Length - 1_024; length += 256)
        {
            Assert.ThrowsAny<IOException>(() => new FolderUnpacker(target, null, TextWriter.Null).Run(Piped(length)));
            await Assert.ThrowsAnyAsync<IOException>(() => Archive.UnpackAsync(Piped(length), "", $"{_folder}/to"));
            Assert.Equal("old", await File.ReadAllTextAsync(Assert.Single(Directory.GetFileSystemEntries($"{_folder}/to"))));
        }

        new FolderUnpacker(target, null, TextWriter.Null).Run(Piped((int)tar.Length));
        Assert.Equal(["a", "inner"], target.Names().Order(StringComparer.Ordinal));
        Assert.Equal("new", await File.ReadAllTextAsync($"{_folder}/to/a"));

        Stream Piped(int length) => System.IO.Pipelines.PipeReader.Create(new MemoryStream(tar.ToArray()[..length])).AsStream();
    }

    [Theory]
    [InlineData("upload")]
    [InlineData("download")]
    [InlineData("restore")]
    public async Task A_copy_of_a_data_folder_leaves_out_only_its_own_marker(string direction)
    {
        using var whole = PackDataFolder("data");
        using var tar = new MemoryStream();
        if (direction == "download")
        {
            await Archive.UnpackAsync(whole, "data", $"{_folder}/to");
        }
        else
        {
            if (direction == "upload")
            {
                Archive.Pack($"{_folder}/from", "", tar);
            }
            else
            {
                Archive.Repack(new Pryv.V1.FilesHeader { Root = "data" }, whole, "", tar);
            }

            Directory.CreateDirectory($"{_folder}/to");
            using var target = DiskFolder.Open($"{_folder}/to");
            new FolderUnpacker(target, null, TextWriter.Null).Run(new MemoryStream(tar.ToArray()));
        }

        Assert.Equal([$"{_folder}/to/inner/.pryvd-home"], Directory.GetFiles($"{_folder}/to", "*", SearchOption.AllDirectories));
        Assert.Equal([".pryvd-home"], _skipped);
        Assert.Equal(1, Archive.Files);
    }

    [Fact]
    public void No_upload_replaces_a_marker()
    {
        using var whole = PackDataFolder("data");
        Directory.CreateDirectory($"{_folder}/to/data");
        File.WriteAllText($"{_folder}/to/data/.pryvd-home", "own");
        using var target = DiskFolder.Open($"{_folder}/to");

        new FolderUnpacker(target, null, TextWriter.Null).Run(whole);

        Assert.Equal("own", File.ReadAllText($"{_folder}/to/data/.pryvd-home"));
        Assert.True(File.Exists($"{_folder}/to/data/inner/.pryvd-home"));
        Assert.Throws<InvalidDataException>(() => Archive.Pack($"{_folder}/from/.pryvd-home", ".pryvd-home", Stream.Null));
    }

    private MemoryStream PackDataFolder(string name)
    {
        Directory.CreateDirectory($"{_folder}/from/inner");
        File.WriteAllText($"{_folder}/from/.pryvd-home", "other");
        File.WriteAllText($"{_folder}/from/inner/.pryvd-home", "a file of the service");
        using var tar = new MemoryStream();
        new FileArchive(_skipped.Add, CancellationToken.None).Pack($"{_folder}/from", name, tar);
        return new MemoryStream(tar.ToArray());
    }

    private async Task UnpackAsync(params TarEntry[] entries)
    {
        using var tar = new MemoryStream();
        await using (var writer = new TarWriter(tar, leaveOpen: true))
        {
            foreach (var entry in entries)
            {
                await writer.WriteEntryAsync(entry);
            }
        }

        await Archive.UnpackAsync(new MemoryStream(tar.ToArray()), "name", $"{_folder}/to");
    }
}
