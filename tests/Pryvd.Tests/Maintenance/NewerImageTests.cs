using System.Formats.Tar;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Pryv.V1;
using Pryvd.Agent.Images;
using Pryvd.Guard.Containers;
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

    [Theory]
    [InlineData("'User':''", "'User':'1000'", true, true)]
    [InlineData("'User':''", "'User':'0:0'", false, false)]
    [InlineData("'Env':['MARIADB_VERSION=1:10.11.9+maria']", "'Env':['MARIADB_VERSION=1:11.8.3+maria']", true, false)]
    [InlineData("'Env':['MARIADB_VERSION=1:10.11.9+maria']", "'Env':['MARIADB_VERSION=1:10.11.10+maria']", false, false)]
    [InlineData("'Env':['MYSQL_MAJOR=8.0']", "'Env':['MYSQL_MAJOR=8.4']", true, false)]
    [InlineData(
        "'Labels':{'org.opencontainers.image.version':'v1.9'}",
        "'Labels':{'org.opencontainers.image.version':'v2.0'}",
        true,
        false
    )]
    [InlineData(
        "'Labels':{'org.opencontainers.image.version':'2026.12'}",
        "'Labels':{'org.opencontainers.image.version':'2027.1'}",
        false,
        false
    )]
    public void Another_user_or_a_major_version_with_data_is_left_to_a_person(
        string old,
        string next,
        bool withData,
        bool withoutData
    )
    {
        Assert.Equal((withData, withoutData), (IsLeft("/var/lib/data"), IsLeft()));

        bool IsLeft(params string[] volumes) =>
            ImageReleases.FindChange(Database with { Image = new ImageSpec("app", "sha256:1", volumes) }, Parse(old), Parse(next))
                is not null;

        static JsonElement Parse(string fields) => JsonElement.Parse($"{{'config':{{{fields}}}}}".Replace('\'', '"'));
    }

    [Fact]
    public void A_pull_has_failed_if_the_engine_sends_only_the_details_of_an_error()
    {
        var failure = Assert.Throws<EngineException>(() =>
            EngineProgress.EnsureSuccess("""{"errorDetail":{"message":"no space"}}""")
        );

        Assert.Contains("no space", failure.Message, StringComparison.Ordinal);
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
