using Pryvd.Model.Components;
using Pryvd.Operations.Work;
using Pryvd.Specs;

namespace Pryvd.Tests.Operations;

/// <summary>A project's volumes are copied to the folders where the component's parts expect them.</summary>
public sealed class ProjectFolderTests
{
    private static readonly string Unnamed = new('a', 64);

    private static readonly ComponentSpec Wiki = Read(
        """
        component: wiki
        parts:
          web:
            image: web:1
            data: { files: /srv }
          db:
            image: db:1
            data: { files: /backup, db: /var/db }
        """
    );

    [Fact]
    public void Volumes_become_the_folders_that_parts_name_and_a_shared_volume_is_copied_once()
    {
        Assert.Equal(
            ["wiki_db -> /db", "wiki_files -> /files"],
            Mappings(
                Wiki,
                Volume("web", "wiki_files", "/srv"),
                Volume("db", "wiki_files", "/backup"),
                Volume("db", "wiki_db", "/var/db"),
                new ProjectMount("web", "", "/etc/conf", "/conf", IsWritable: false)
            )
        );
    }

    /// <summary>An image can declare volumes that the compose file does not name.</summary>
    [Fact]
    public void Anonymous_and_nested_volumes_are_copied_too()
    {
        Assert.Equal(
            [$"wiki_files -> /files", "wiki_inner -> /files/inner", $"{Unnamed} -> /parts/web/cache"],
            Mappings(
                Wiki,
                Volume("web", "wiki_files", "/srv"),
                Volume("web", "wiki_inner", "/srv/inner"),
                Volume("web", Unnamed, "/cache")
            )
        );
        Assert.Equal(
            [$"{Unnamed} -> /data"],
            Mappings(Read("component: cache\nimage: redis:7\n"), Volume("redis", Unnamed, "/data"))
        );
    }

    [Fact]
    public void Folders_within_another_are_copied_on_their_own()
    {
        ProjectFolder[] all = [new("a", "/a", "/files"), new("b", "/b", "/files/inner"), new("c", "/c", "/files2")];

        Assert.Equal(["/inner"], all[0].NestedPaths(all));
    }

    [Fact]
    public void No_volume_is_silently_left_behind()
    {
        var error = Assert.Throws<WorkException>(() => Mappings(Wiki, Volume("db", "wiki_logs", "/logs")));

        Assert.Contains("wiki_logs of db would not be copied", error.Message, StringComparison.Ordinal);
    }

    private static ProjectMount Volume(string service, string name, string target) =>
        new(service, name, $"/volumes/{name}", target, IsWritable: true);

    private static IEnumerable<string> Mappings(ComponentSpec spec, params ProjectMount[] mounts) =>
        ProjectFolder.Collect(spec, mounts, _ => true).Select(folder => $"{folder.Name} -> {folder.HomePath}");

    private static ComponentSpec Read(string yaml)
    {
        var image = new ArtifactInfo(new string('0', 64), 1, $"sha256:{new string('0', 64)}");
        var (specs, faults) = SpecFiles.Read([
            new SpecFile("wiki.yaml", yaml, SpecFiles.Contents(yaml).ToDictionary(content => content.Name, _ => image)),
        ]);
        Assert.Empty(faults);
        return specs[0];
    }
}
