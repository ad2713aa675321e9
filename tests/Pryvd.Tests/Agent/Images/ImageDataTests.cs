using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Data;
using Pryvd.Agent.Images;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Agent.Images;

/// <summary>R11: a program sees the files of its image even in the folders where its data is mounted.</summary>
public sealed class ImageDataTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-image-").FullName;

    private bool _isArchivePacked;
    private bool _areLayersPacked;

    private string Version => Path.Combine(_folder, "version");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [RootFact]
    public void A_new_home_begins_with_what_the_layers_of_the_image_have_there()
    {
        var home = Filled(
            "/srv/app",
            [Entry("srv/"), Entry("./srv/app/", mode: 0b111_101_000, user: 1234), Entry("srv/app/old", "1"), Entry("srv/app/kept", "1", user: 7), Entry("srv/app/sub/"), Entry("srv/app/sub/a", "a"), Entry("srv/other", "x")],
            [Entry("srv/app/.wh.old"), Entry("srv/app/new", "2"), Entry("srv/app/kept", "2"), Link("srv/app/link", "/etc/passwd")],
            [Entry("srv/app/sub/.wh..wh..opq"), Entry("srv/app/sub/b", "b"), Link("srv/app/again", "srv/app/new", TarEntryType.HardLink)]);

        Assert.Equal(["again", "kept", "link", "new", "sub", "sub/b"], Names(home));
        Assert.Equal(("2", "2"), (File.ReadAllText(Path.Combine(home, "kept")), File.ReadAllText(Path.Combine(home, "again"))));
        Assert.Equal("/etc/passwd", new FileInfo(Path.Combine(home, "link")).LinkTarget);
        Assert.Equal((1234u, (UnixFileMode)0b111_101_000), (UserAccount.OwnerOf(home), File.GetUnixFileMode(home)));
    }

    [RootFact]
    public void What_a_layer_takes_away_above_the_folder_is_gone_in_it()
    {
        Assert.Empty(Names(Filled("/srv/app", [Entry("srv/"), Entry("srv/app/"), Entry("srv/app/a", "a")], [Entry(".wh.srv")])));
        Assert.Equal(["b"], Names(Filled("/srv/app", [Entry("srv/"), Entry("srv/app/"), Entry("srv/app/a", "a")], [Entry("srv/.wh..wh..opq"), Entry("srv/app/"), Entry("srv/app/b", "b")])));
    }

    [RootFact]
    public void Nothing_is_written_outside_or_through_a_link()
    {
        var outside = Path.Combine(_folder, "outside");
        Directory.CreateDirectory(outside);
        var home = Filled(
            "/data",
            [Entry("data/"), Link("data/way", outside), Entry("data/way/planted", "x"), Entry("data/../../planted", "x"), Link("data/stolen", "/etc/shadow", TarEntryType.HardLink)],
            [Entry("data/way/.wh..wh..opq"), Entry("data/way/later", "x")]);

        Assert.Empty(Directory.GetFileSystemEntries(outside));
        Assert.Equal(["way"], Names(home));
    }

    [RootFact]
    public void An_archive_may_be_packed_and_its_layers_too()
    {
        foreach (var (archive, layers) in new[] { (true, false), (false, true), (true, true) })
        {
            (_isArchivePacked, _areLayersPacked) = (archive, layers);
            Assert.Equal(["a"], Names(Filled("/srv/app", [Entry("srv/"), Entry("srv/app/"), Entry("srv/app/a", "a")])));
        }
    }

    [RootFact]
    public void A_layer_that_comes_again_counts_again()
    {
        foreach (var again in new[] { "0.tar", "link.tar" })
        {
            var archive = Path.Combine(_folder, "twice.tar");
            using (var image = new TarWriter(File.Create(archive)))
            {
                image.WriteEntry(Link("link.tar", "0.tar"));
                image.WriteEntry(Entry("0.tar", Layer(Entry("data/"), Entry("data/a", "a"))));
                image.WriteEntry(Entry("1.tar", Layer(Entry("data/.wh.a"), Entry("data/b", "b"))));
                image.WriteEntry(Entry("manifest.json", $$"""[{"Config":"{{new string('0', 64)}}.json","Layers":["0.tar","1.tar","{{again}}"]}]"""));
            }

            Directory.CreateDirectory(Version);
            ImageData.Collect(archive, ["/data"], Version);
            var home = Path.Combine(_folder, again);
            ImageData.Fill(Version, "/data", home);
            Assert.Equal(["a", "b"], Names(home));
            Directory.Delete(Version, recursive: true);
        }
    }

    [RootFact]
    public void Layers_that_nobody_can_read_are_refused_instead_of_taken_for_empty()
    {
        var archive = Path.Combine(_folder, "strange.tar");
        using (var image = new TarWriter(File.Create(archive)))
        {
            image.WriteEntry(Entry("0.tar", [0x28, 0xb5, 0x2f, 0xfd, .. new byte[2_000]]));
            image.WriteEntry(Entry("manifest.json", $$"""[{"Config":"{{new string('0', 64)}}.json","Layers":["0.tar"]}]"""));
        }

        Directory.CreateDirectory(Version);
        var refusal = Assert.Throws<ArtifactException>(() => ImageData.Collect(archive, ["/data"], Version));
        Assert.True(refusal.IsFinal);
        Assert.Contains("docker save", refusal.Message, StringComparison.Ordinal);
    }

    [RootFact]
    public void A_home_behind_links_of_the_image_begins_with_what_is_there()
    {
        Assert.Equal(["a"], Names(Filled("/data/app", [Link("data", "var/lib"), Entry("var/"), Link("var/lib", "/srv/deep/../real"), Entry("srv/real/app/"), Entry("srv/real/app/a", "a")])));

        // A folder in a higher layer replaces the link.
        Assert.Equal(["b"], Names(Filled("/data", [Link("data", "/srv"), Entry("srv/"), Entry("srv/a", "a")], [Entry("data/"), Entry("data/b", "b")])));
        Assert.Empty(Names(Filled("/data", [Link("data", "loop"), Link("loop", "data"), Entry("srv/a", "a")])));
    }

    /// <summary>Creates a home from an image with these layers and returns its path.</summary>
    private string Filled(string target, params TarEntry[][] layers)
    {
        var (archive, home) = (Path.Combine(_folder, "image.tar"), Path.Combine(_folder, Guid.NewGuid().ToString("N")));
        using (var image = new TarWriter(_isArchivePacked ? new GZipStream(File.Create(archive), CompressionLevel.Fastest) : File.Create(archive)))
        {
            // Only the manifest defines the order of the layers, so write them in reverse.
            for (var i = layers.Length - 1; i >= 0; i--)
            {
                var layer = Layer(layers[i]);
                image.WriteEntry(Entry($"{i}.tar", _areLayersPacked ? Packed(layer) : layer));
            }

            image.WriteEntry(Entry("manifest.json", $$"""[{"Config":"{{new string('0', 64)}}.json","Layers":[{{string.Join(',', layers.Select((_, i) => $"\"{i}.tar\""))}}]}]"""));
        }

        if (Directory.Exists(Version))
        {
            Directory.Delete(Version, recursive: true);
        }

        Directory.CreateDirectory(Version);
        var places = ImageData.Collect(archive, [target, "/elsewhere"], Version);
        ImageData.Fill(Version, places[target], home);
        return home;
    }

    private static byte[] Layer(params TarEntry[] content)
    {
        using var layer = new MemoryStream();
        using (var entries = new TarWriter(layer, leaveOpen: true))
        {
            content.ToList().ForEach(entries.WriteEntry);
        }

        return layer.ToArray();
    }

    private static byte[] Packed(byte[] content)
    {
        using var packed = new MemoryStream();
        using (var packing = new GZipStream(packed, CompressionLevel.Fastest))
        {
            packing.Write(content);
        }

        return packed.ToArray();
    }

    private static IEnumerable<string> Names(string home) =>
        Directory.GetFileSystemEntries(home, "*", new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.None }).Select(path => Path.GetRelativePath(home, path)).Order(StringComparer.Ordinal);

    private static PaxTarEntry Entry(string name, string content = "", int mode = 0b110_100_100, int user = 0) => name.EndsWith('/')
        ? new PaxTarEntry(TarEntryType.Directory, name) { Mode = (UnixFileMode)(mode | 0b001_001_000), Uid = user }
        : Entry(name, Encoding.UTF8.GetBytes(content), mode, user);

    private static PaxTarEntry Entry(string name, byte[] content, int mode = 0b110_100_100, int user = 0) =>
        new(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(content), Mode = (UnixFileMode)mode, Uid = user };

    private static PaxTarEntry Link(string name, string to, TarEntryType type = TarEntryType.SymbolicLink) => new(type, name) { LinkName = to };
}
