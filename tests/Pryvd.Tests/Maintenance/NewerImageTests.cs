using System.Formats.Tar;
using System.Security.Cryptography;
using System.Text;
using Pryv.V1;
using Pryvd.Agent.Images;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Tests.Maintenance;

public sealed class NewerImageTests : IDisposable
{
    private const string Dpkg = "var/lib/dpkg/status";

    private static readonly PartSpec Database = new()
    {
        Name = "db",
        Command = [],
        Image = new ImageSpec("postgres:latest", "sha256:1", []),
        PostgresMajor = 17,
    };

    private readonly string _archive = Path.GetTempFileName();

    public void Dispose() => File.Delete(_archive);

    [Theory]
    [InlineData("nginx", true)]
    [InlineData("registry.example:5000/team/web:1.2", true)]
    [InlineData("nginx:1@sha256:0123", false)]
    [InlineData("sha256:0123456789ab", false)]
    [InlineData("shop-web", false)]
    [InlineData("localhost/web:1", false)]
    [InlineData("./web.tar", false)]
    public void A_registry_is_asked_only_about_tags(string image, bool isAsked) =>
        Assert.Equal(isAsked, RegistryImages.HasTag("shop", "web", image));

    [Theory]
    [InlineData("PG_MAJOR=17", "/var/lib/postgresql/data", null)]
    [InlineData(
        "PG_MAJOR=18",
        "/var/lib/postgresql/data",
        "it has PostgreSQL 18, and only minor versions are deployed automatically"
    )]
    [InlineData("PG_MAJOR=17", "/var/lib/postgresql", "it declares the new volume /var/lib/postgresql")]
    [InlineData("PGDATA=/elsewhere", "/var/lib/postgresql/data", "it keeps the database in another folder")]
    public void A_database_takes_only_a_minor_version_that_finds_its_data(string variable, string volume, string? change)
    {
        var old = new ArtifactContent
        {
            Config = new() { Environment = { "PG_MAJOR=17" }, Volumes = { "/var/lib/postgresql/data" } },
        };
        var next = new ArtifactContent
        {
            Config = new() { Environment = { variable }, Volumes = { volume } },
        };

        Assert.Equal(change, ImageCompatibility.FindChange(Database, isDatabase: true, old, next));
    }

    [Fact]
    public void The_collation_is_that_of_the_top_layer_without_the_revisions_of_the_distribution()
    {
        const string Lower = "Package: libc6\nVersion: 2.31-13\n";
        const string Upper =
            "Package: libc6\nVersion: 2.36-9+deb12u4\n\nPackage: libc6-dev\nVersion: 1\n\nPackage: libicu72\nVersion: 72.1-3\n";

        Assert.Equal("libc6 2.36, libicu72 72.1", CollationOf((Dpkg, Lower), (Dpkg, Upper), ("etc/hosts", "")));
        Assert.Equal(
            "icu-libs 74.2, musl 1.2.5",
            CollationOf(("./lib/apk/db/installed", "P:musl\nV:1.2.5-r0\n\nP:icu-libs\nV:74.2-r1\n"))
        );
    }

    [Fact]
    public void Without_a_package_database_the_libraries_themselves_are_compared()
    {
        Assert.NotEqual(CollationOf(("lib/libc.so.6", "one")), CollationOf(("lib/libc.so.6", "two")));
        Assert.Equal("", CollationOf(("etc/hosts", "none")));
    }

    private static byte[] Tar(IEnumerable<(string Name, byte[] Content)> files)
    {
        using var content = new MemoryStream();
        using (var archive = new TarWriter(content))
        {
            foreach (var (name, bytes) in files)
            {
                archive.WriteEntry(new UstarTarEntry(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(bytes) });
            }
        }

        return content.ToArray();
    }

    /// <param name="files">One file for each layer.</param>
    private string CollationOf(params (string Name, string Text)[] files)
    {
        var layers = files
            .Select(file => Tar([(file.Name, Encoding.UTF8.GetBytes(file.Text))]))
            .Select(layer => (Name: Convert.ToHexStringLower(SHA256.HashData(layer)), Content: layer))
            .ToList();
        string Listed(string prefix) => string.Join(',', layers.Select(layer => $"\"{prefix}{layer.Name}\""));
        var config = $$$"""{"rootfs":{"diff_ids":[{{{Listed("sha256:")}}}]}}""";
        var manifest = $$"""[{"Config":"config","Layers":[{{Listed("")}}]}]""";
        File.WriteAllBytes(
            _archive,
            Tar([.. layers, ("config", Encoding.UTF8.GetBytes(config)), ("manifest.json", Encoding.UTF8.GetBytes(manifest))])
        );
        return ImageCollation.Read(_archive);
    }
}
