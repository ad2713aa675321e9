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

    private ContainerRequest Request => new(Directory.CreateDirectory(_folder.In("version")).FullName, _folder.In("home"), []);

    public void Dispose() => _folder.Dispose();

    /// <summary>A previous version of the component had /data mounted and created the link there.</summary>
    [Theory]
    [InlineData("/data/sub")]
    [InlineData("/data/sub/below")]
    public void A_folder_is_rejected_if_its_path_contains_a_link(string target)
    {
        Directory.CreateDirectory(_folder.In("machine"));
        Directory.CreateDirectory(_folder.In("home/data"));
        File.CreateSymbolicLink(_folder.In("home/data/sub"), _folder.In("machine"));

        var error = Assert.Throws<IOException>(() => NodeImages.FolderOf(Request, target, ImageWithUser(0)));

        Assert.Contains(
            $"{_folder.In("home/data/sub")} is a link to {_folder.In("machine")}",
            error.Message,
            StringComparison.Ordinal
        );
        Assert.Empty(Directory.GetFileSystemEntries(_folder.In("machine")));
    }

    [RootFact]
    public void The_user_of_a_version_owns_all_files_and_a_rollback_restores_the_previous_owners()
    {
        var data = Directory.CreateDirectory(_folder.In("home/data")).FullName;
        Sh.Run(
            $"cd {data}; mkdir -p a/b $(printf 'x\\377'); touch log a/roots a/b/roots $(printf 'x\\377/y\\376'); "
                + $"chown -R {App}:{App} .; chown 0:7 a/roots a/b/roots x*/y*"
        );
        var before = Owners(data);

        foreach (var user in new[] { Other, Other, App + 10 })
        {
            NodeImages.FolderOf(Request, "/data", ImageWithUser(user));
            Assert.All(Owners(data), line => Assert.StartsWith($"{user} ", line, StringComparison.Ordinal));
        }

        File.WriteAllText($"{data}/new", "");
        NodeImages.FolderOf(Request, "/data", ImageWithUser(0));

        Assert.Equal(before, Owners(data).Where(line => !line.EndsWith("./new", StringComparison.Ordinal)));
        Assert.Equal(App, UserAccount.OwnerOf($"{data}/new"));
        Assert.Equal(["data"], Directory.GetFileSystemEntries(_folder.In("home")).Select(Path.GetFileName));
    }

    /// <summary>In the meantime the container owned the folder and could have linked to any file on the host.</summary>
    [RootFact]
    public void Restoring_owners_does_not_follow_links()
    {
        var (data, machine) = (
            Directory.CreateDirectory(_folder.In("home/data/a")).Parent!.FullName,
            Directory.CreateDirectory(_folder.In("machine")).FullName
        );
        File.WriteAllText($"{machine}/secret", "");
        Sh.Run($"cd {data}; touch a/secret; chown {App} a/secret");
        NodeImages.FolderOf(Request, "/data", ImageWithUser(Other));
        Sh.Run($"cd {data}; rm -r a; ln -s {machine} a");

        NodeImages.FolderOf(Request, "/data", ImageWithUser(0));

        Assert.Equal(0u, UserAccount.OwnerOf($"{machine}/secret"));
    }

    /// <summary>
    /// Works like configuration files of packages: a change to the component takes effect unless the program has also changed the
    /// file.
    /// </summary>
    [Fact]
    public void A_writable_file_follows_the_component_until_the_program_changes_it()
    {
        Directory.CreateDirectory(_folder.In("files"));
        Directory.CreateDirectory(_folder.In("home"));
        var (text, request) = (
            _folder.In("files/state.json"),
            Request with
            {
                Files = _folder.In("files"),
                WritableFiles = ["state.json"],
                Folders = new Dictionary<string, string> { ["/app/state.json"] = "state.json" },
            }
        );

        Assert.Equal("first", Start("first"));
        Assert.Equal("second", Start("second"));
        File.WriteAllText(_folder.In("home/state.json"), "of the program");
        Assert.Equal("of the program", Start("second"));
        Assert.Equal("of the program", Start("third"));

        string Start(string content)
        {
            File.WriteAllText(text, content);
            return File.ReadAllText(NodeImages.FolderOf(request, "/app/state.json", ImageWithUser(0)));
        }
    }

    [Fact]
    public void A_restart_does_not_revert_a_writable_file_that_another_service_has_updated()
    {
        Directory.CreateDirectory(_folder.In("files"));
        Directory.CreateDirectory(_folder.In("home"));

        Start("old", since: 1);
        Start("new", since: 2);
        Start("old", since: 0);

        Assert.Equal("new", File.ReadAllText(_folder.In("home/state.json")));

        void Start(string content, long since)
        {
            File.WriteAllText(_folder.In("files/state.json"), content);
            var request = Request with
            {
                Files = _folder.In("files"),
                WritableFiles = ["state.json"],
                Folders = new Dictionary<string, string> { ["/state.json"] = "state.json" },
                Contents = new Dictionary<string, DeployedContent> { ["state.json"] = new("shop", 2) { Since = since } },
            };
            NodeImages.FolderOf(request, "/state.json", ImageWithUser(0));
        }
    }

    [Fact]
    public void A_folder_within_another_one_is_a_mount_of_its_own() =>
        Assert.Equal(
            ["/files", "/files/in", "/files/own"],
            NodeImages.Targets(
                ["/files", "/files/in", "/files/own"],
                [],
                new Dictionary<string, string>
                {
                    ["/files"] = "files",
                    ["/files/in"] = "files/incoming",
                    ["/files/own"] = "own",
                }
            )
        );

    private static ImageInfo ImageWithUser(uint user) => new("id", user, user, [], [], IsOurs: false);

    private static string[] Owners(string folder)
    {
        using var find = System.Diagnostics.Process.Start(
            new System.Diagnostics.ProcessStartInfo(
                "sh",
                ["-c", "cd \"$1\"; find . -printf '%U %G %p\\n' | sort -k3 | cat -v", "sh", folder]
            )
            {
                RedirectStandardOutput = true,
            }
        )!;
        return find.StandardOutput.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
