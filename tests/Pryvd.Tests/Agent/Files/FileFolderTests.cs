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
public sealed class FileFolderTests : IDisposable
{
    private static readonly FileSpec Site = new("conf.d/site.conf", "", FileSpec.DefaultMode, null, FileChange.Nothing, "", []);
    private static readonly Assignment Order = Make.Assignment(Make.Core0, 7, Make.Spec("core") with { Files = [Site] });

    private readonly TemporaryFolder _folder = new();

    private string Files => new AgentPaths(_folder.Path).FilesOf(Make.Core0);

    private FileFolder Folder => new(new AgentPaths(_folder.Path));

    [Fact]
    public void A_file_is_for_its_owner_alone_unless_the_spec_says_otherwise()
    {
        Folder.Put(Order, Site, "secret");
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode($"{Files}/{Site.Path}"));
        Assert.Equal("secret", Folder.Read(Order, Site));

        Folder.Put(Order, Site with { Mode = Convert.ToInt32("664", 8) }, "secret");
        Assert.Equal(Convert.ToInt32("664", 8), (int)File.GetUnixFileMode($"{Files}/{Site.Path}"));
    }

    [Fact]
    public void An_equal_file_is_left_alone_and_another_one_takes_its_place_as_a_whole()
    {
        Folder.Put(Order, Site, "one");
        using var reader = File.OpenRead($"{Files}/{Site.Path}");
        var written = File.GetLastWriteTimeUtc($"{Files}/{Site.Path}");

        Folder.Put(Order, Site, "one");
        Assert.Equal(written, File.GetLastWriteTimeUtc($"{Files}/{Site.Path}"));

        Folder.Put(Order, Site, "and another");
        Assert.Equal("one", new StreamReader(reader).ReadToEnd());
        Assert.Equal("and another", Folder.Read(Order, Site));
        Assert.Single(Directory.GetFiles($"{Files}/conf.d"));
    }

    [Fact]
    public void Nothing_is_written_through_a_link()
    {
        var elsewhere = Directory.CreateDirectory($"{_folder.Path}/elsewhere").FullName;
        Directory.CreateDirectory(Files);
        Directory.CreateSymbolicLink($"{Files}/conf.d", elsewhere);
        Assert.Contains("is a link", Assert.Throws<IOException>(() => Folder.Put(Order, Site, "x")).Message, StringComparison.Ordinal);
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
        Folder.Put(Order, Site with { Mount = mount }, "x");
        Assert.Equal("precious", File.ReadAllText(target));
        Assert.Equal("x", File.ReadAllText($"{Files}/{Site.Path}"));
    }

    /// <summary>The file itself is bind-mounted into the container, so it must be rewritten in place and not replaced.</summary>
    [Fact]
    public void A_file_with_a_place_in_the_container_stays_the_same_file_and_gets_the_mode_of_the_spec()
    {
        var mounted = Site with { Mount = "/etc/site.conf" };
        Folder.Put(Order, mounted, "one");
        using var container = File.OpenRead($"{Files}/{Site.Path}");
        Folder.Put(Order, mounted with { Mode = Convert.ToInt32("644", 8) }, "two");
        Assert.Equal("two", new StreamReader(container).ReadToEnd());
        Assert.Equal(Convert.ToInt32("644", 8), (int)File.GetUnixFileMode($"{Files}/{Site.Path}"));
    }

    [Fact]
    public void Files_of_a_former_version_go_and_all_go_with_the_instance()
    {
        Folder.Put(Order, Site, "x");
        Folder.Put(Order, Site with { Path = "old" }, "x");
        Folder.KeepOnly(Order);
        Assert.Equal([$"{Files}/{Site.Path}"], Directory.GetFiles(Files, "*", SearchOption.AllDirectories));
        Folder.Delete(Make.Core0);
        Assert.False(Directory.Exists(Files));
    }

    /// <summary>The files may already exist when the component gets a user, and they stay when the user is removed.</summary>
    [RootFact]
    public void A_user_that_a_component_names_later_gets_to_its_files_until_it_names_none_again()
    {
        var (open, named) = (Site with { Mode = Convert.ToInt32("644", 8) }, Order with { Spec = Order.Spec with { User = "nobody" } });
        var nobody = UserAccount.Find("nobody").User;
        Folder.Put(Order, open with { Owner = "root" }, "text");
        Folder.Put(named, open with { Owner = "root" }, "text");
        Sh.Run($"cat {Files}/{Site.Path}", nobody);

        Folder.Put(named, Site, "text");
        Assert.Equal(nobody, UserAccount.OwnerOf($"{Files}/{Site.Path}"));
        Folder.Put(Order, Site, "text");
        Assert.Equal(0u, UserAccount.OwnerOf($"{Files}/{Site.Path}"));
    }

    [Fact]
    public void What_the_owner_of_a_file_makes_of_it_is_not_read_whole()
    {
        Folder.Put(Order, Site, "text");
        Sh.Run($"truncate -s 256M {Files}/{Site.Path}");
        var before = GC.GetAllocatedBytesForCurrentThread();

        Assert.Null(Folder.Read(Order, Site));
        Folder.Put(Order, Site, "text");

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
        Assert.Equal("text", Folder.Read(Order, Site));
    }

    public void Dispose() => _folder.Dispose();
}
