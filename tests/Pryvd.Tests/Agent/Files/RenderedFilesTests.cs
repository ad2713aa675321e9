using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Files;
using Pryvd.Model.Components;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Agent.Data;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Files;

/// <summary>Rendered files are written atomically, and only inside the instance's own folder.</summary>
public sealed class RenderedFilesTests : IDisposable
{
    private static readonly FileSpec Site = new("conf.d/site.conf", "", FileSpec.DefaultMode, null, FileChange.Nothing, "", []);
    private static readonly Assignment CoreAssignment = Make.Assignment(Make.Core0, 7, Make.Spec("core") with { Files = [Site] });

    private readonly TemporaryFolder _folder = new();

    private string Files => new AgentPaths(_folder.Path).FilesOf(Make.Core0);

    private RenderedFiles Folder => new(new AgentPaths(_folder.Path));

    [Fact]
    public void A_file_is_for_its_owner_alone_unless_the_spec_says_otherwise()
    {
        Folder.Put(CoreAssignment, Site, "secret");
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode($"{Files}/{Site.Path}"));
        Assert.Equal("secret", Folder.Read(CoreAssignment, Site));

        Folder.Put(CoreAssignment, Site with { Mode = Convert.ToInt32("664", 8) }, "secret");
        Assert.Equal(Convert.ToInt32("664", 8), (int)File.GetUnixFileMode($"{Files}/{Site.Path}"));
    }

    [Fact]
    public void The_files_of_a_part_outlast_the_cleanup_of_its_parent()
    {
        var part = CoreAssignment with { Instance = Make.Core0 with { Part = "db" } };
        Folder.Put(part, Site, "kept");
        Folder.Delete(Make.Core0, isLast: false);
        Assert.Equal("kept", Folder.Read(part, Site));

        Folder.Delete(part.Instance, isLast: true);
        Assert.False(Directory.Exists(Files));
    }

    [Fact]
    public void An_unchanged_file_is_left_alone_and_a_changed_one_is_replaced_atomically()
    {
        Folder.Put(CoreAssignment, Site, "one");
        using var reader = File.OpenRead($"{Files}/{Site.Path}");
        var written = File.GetLastWriteTimeUtc($"{Files}/{Site.Path}");

        Folder.Put(CoreAssignment, Site, "one");
        Assert.Equal(written, File.GetLastWriteTimeUtc($"{Files}/{Site.Path}"));

        Folder.Put(CoreAssignment, Site, "and another");
        Assert.Equal("one", new StreamReader(reader).ReadToEnd());
        Assert.Equal("and another", Folder.Read(CoreAssignment, Site));
        Assert.Single(Directory.GetFiles($"{Files}/conf.d"));
    }

    [Fact]
    public void Nothing_is_written_through_a_link()
    {
        var elsewhere = Directory.CreateDirectory($"{_folder.Path}/elsewhere").FullName;
        Directory.CreateDirectory(Files);
        Directory.CreateSymbolicLink($"{Files}/conf.d", elsewhere);
        Assert.Contains(
            "is a link",
            Assert.Throws<IOException>(() => Folder.Put(CoreAssignment, Site, "x")).Message,
            StringComparison.Ordinal
        );
        Assert.Empty(Directory.GetFiles(elsewhere));
    }

    [Theory]
    [InlineData("")]
    [InlineData("/etc/site.conf")]
    public void A_link_in_the_place_of_a_file_is_replaced_and_not_followed(string mount)
    {
        var target = $"{_folder.Path}/precious";
        File.WriteAllText(target, "precious");
        Directory.CreateDirectory($"{Files}/conf.d");
        File.CreateSymbolicLink($"{Files}/{Site.Path}", target);
        Folder.Put(CoreAssignment, Site with { Mount = mount }, "x");
        Assert.Equal("precious", File.ReadAllText(target));
        Assert.Equal("x", File.ReadAllText($"{Files}/{Site.Path}"));
    }

    /// <summary>The file itself is bind-mounted into the container, so it must be rewritten in place and not replaced.</summary>
    [Fact]
    public void A_mounted_file_is_rewritten_in_place_and_gets_the_mode_of_the_spec()
    {
        var mounted = Site with { Mount = "/etc/site.conf" };
        Folder.Put(CoreAssignment, mounted, "one");
        using var container = File.OpenRead($"{Files}/{Site.Path}");
        Folder.Put(CoreAssignment, mounted with { Mode = Convert.ToInt32("644", 8) }, "two");
        Assert.Equal("two", new StreamReader(container).ReadToEnd());
        Assert.Equal(Convert.ToInt32("644", 8), (int)File.GetUnixFileMode($"{Files}/{Site.Path}"));
    }

    [Fact]
    public void Files_of_a_previous_version_are_deleted_and_all_files_are_deleted_with_the_instance()
    {
        Folder.Put(CoreAssignment, Site, "x");
        Folder.Put(CoreAssignment, Site with { Path = "old" }, "x");
        Folder.KeepOnly(CoreAssignment);
        Assert.Equal([$"{Files}/{Site.Path}"], Directory.GetFiles(Files, "*", SearchOption.AllDirectories));
        Folder.Delete(Make.Core0, isLast: true);
        Assert.False(Directory.Exists(Files));
    }

    /// <summary>The files may already exist when the component gets a user, and they stay when the user is removed.</summary>
    [RootFact]
    public void File_access_follows_the_user_of_the_component_when_it_is_added_or_removed()
    {
        var (open, named) = (
            Site with
            {
                Mode = Convert.ToInt32("644", 8),
            },
            CoreAssignment with
            {
                Spec = CoreAssignment.Spec with { User = "nobody" },
            }
        );
        var nobody = UserAccount.Find("nobody").User;
        Folder.Put(CoreAssignment, open with { Owner = "root" }, "text");
        Folder.Put(named, open with { Owner = "root" }, "text");
        Sh.Run($"cat {Files}/{Site.Path}", nobody);

        Folder.Put(named, Site, "text");
        Assert.Equal(nobody, UserAccount.OwnerOf($"{Files}/{Site.Path}"));
        Folder.Put(CoreAssignment, Site, "text");
        Assert.Equal(0u, UserAccount.OwnerOf($"{Files}/{Site.Path}"));
    }

    [Fact]
    public void A_file_that_its_owner_made_huge_is_not_read_into_memory()
    {
        Folder.Put(CoreAssignment, Site, "text");
        Sh.Run($"truncate -s 256M {Files}/{Site.Path}");
        var before = GC.GetAllocatedBytesForCurrentThread();

        Assert.Null(Folder.Read(CoreAssignment, Site));
        Folder.Put(CoreAssignment, Site, "text");

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
        Assert.Equal("text", Folder.Read(CoreAssignment, Site));
    }

    public void Dispose() => _folder.Dispose();
}
