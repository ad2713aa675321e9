using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Images;
using Pryvd.Tests.Agent.Data;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Images;

/// <summary>Tests the location and ownership of the home folders that are mounted into a container.</summary>
public sealed class ContainerFolderTests : IDisposable
{
    private const uint App = 4_321;
    private const uint Other = 4_322;

    private readonly TemporaryFolder _folder = new();

    private ContainerOrder Order => new(Directory.CreateDirectory(_folder.In("version")).FullName, _folder.In("home"), []);

    public void Dispose() => _folder.Dispose();

    /// <summary>A previous version of the component had /data mounted and created the link there.</summary>
    [Theory]
    [InlineData("/data/sub")]
    [InlineData("/data/sub/below")]
    public void A_folder_is_refused_when_a_link_is_on_the_way_to_it(string target)
    {
        Directory.CreateDirectory(_folder.In("machine"));
        Directory.CreateDirectory(_folder.In("home/data"));
        File.CreateSymbolicLink(_folder.In("home/data/sub"), _folder.In("machine"));

        var refusal = Assert.Throws<IOException>(() => NodeImages.FolderOf(Order, target, Facts(0)));

        Assert.Contains($"{_folder.In("home/data/sub")} is a link to {_folder.In("machine")}", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(_folder.In("machine")));
    }

    [RootFact]
    public void All_is_the_users_while_a_version_names_one_and_as_before_when_that_is_taken_back()
    {
        var data = Directory.CreateDirectory(_folder.In("home/data")).FullName;
        Sh.Run($"cd {data}; mkdir -p a/b $(printf 'x\\377'); touch log a/roots a/b/roots $(printf 'x\\377/y\\376'); chown -R {App}:{App} .; chown 0:7 a/roots a/b/roots x*/y*");
        var before = Owners(data);

        foreach (var user in new[] { Other, Other, App + 10 })
        {
            NodeImages.FolderOf(Order, "/data", Facts(user));
            Assert.All(Owners(data), line => Assert.StartsWith($"{user} ", line, StringComparison.Ordinal));
        }

        File.WriteAllText($"{data}/new", "");
        NodeImages.FolderOf(Order, "/data", Facts(0));

        Assert.Equal(before, Owners(data).Where(line => !line.EndsWith("./new", StringComparison.Ordinal)));
        Assert.Equal(App, UserAccount.OwnerOf($"{data}/new"));
        Assert.Equal(["data"], Directory.GetFileSystemEntries(_folder.In("home")).Select(Path.GetFileName));
    }

    /// <summary>In the meantime the container owned the folder and could have linked to any file on the host.</summary>
    [RootFact]
    public void What_is_given_back_is_not_looked_for_behind_a_link()
    {
        var (data, machine) = (Directory.CreateDirectory(_folder.In("home/data/a")).Parent!.FullName, Directory.CreateDirectory(_folder.In("machine")).FullName);
        File.WriteAllText($"{machine}/secret", "");
        Sh.Run($"cd {data}; touch a/secret; chown {App} a/secret");
        NodeImages.FolderOf(Order, "/data", Facts(Other));
        Sh.Run($"cd {data}; rm -r a; ln -s {machine} a");

        NodeImages.FolderOf(Order, "/data", Facts(0));

        Assert.Equal(0u, UserAccount.OwnerOf($"{machine}/secret"));
    }

    /// <summary>
    /// Works like configuration files of packages: a change to the component takes effect unless the program has also changed the
    /// file.
    /// </summary>
    [Fact]
    public void A_file_that_its_program_writes_begins_as_the_component_has_it_and_stays_as_the_program_leaves_it()
    {
        Directory.CreateDirectory(_folder.In("files"));
        Directory.CreateDirectory(_folder.In("home"));
        var (text, order) = (_folder.In("files/state.json"), Order with
        {
            Files = _folder.In("files"), Written = ["state.json"], Folders = new Dictionary<string, string> { ["/app/state.json"] = "state.json" },
        });

        Assert.Equal("first", Start("first"));
        Assert.Equal("second", Start("second"));
        File.WriteAllText(_folder.In("home/state.json"), "of the program");
        Assert.Equal("of the program", Start("second"));
        Assert.Equal("of the program", Start("third"));

        string Start(string content)
        {
            File.WriteAllText(text, content);
            return File.ReadAllText(NodeImages.FolderOf(order, "/app/state.json", Facts(0)));
        }
    }

    [Fact]
    public void A_folder_within_another_one_is_a_mount_of_its_own() => Assert.Equal(
        ["/files", "/files/in"],
        NodeImages.Targets(["/files", "/files/in", "/files/own"], [], new Dictionary<string, string> { ["/files"] = "files", ["/files/in"] = "files/incoming", ["/files/own"] = "own" }));

    private static ImageFacts Facts(uint user) => new("id", user, user, [], [], IsOurs: false);

    private static string[] Owners(string folder)
    {
        using var find = System.Diagnostics.Process.Start(new System.Diagnostics.ProcessStartInfo("sh", ["-c", "cd \"$1\"; find . -printf '%U %G %p\\n' | sort -k3 | cat -v", "sh", folder]) { RedirectStandardOutput = true })!;
        return find.StandardOutput.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
