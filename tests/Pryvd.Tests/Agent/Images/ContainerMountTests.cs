using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Images;
using Pryvd.Agent.Replicas;
using Pryvd.Cli.Client;
using Pryvd.Model.Components;
using Pryvd.Tests.Agent.Data;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Images;

/// <summary>A part finds its data and its bundles at each start, whatever has changed since the previous one.</summary>
public sealed class ContainerMountTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private bool _isTrusted = true;

    public void Dispose() => _folder.Dispose();

    [RootFact]
    public void Named_folders_and_volumes_of_the_image_are_mounted_inside_each_other() =>
        Assert.Equal(
            "/pg=pg /pg/data=parts/app/pg/data /www=parts/app/www /www/up=up",
            Start("/www/up=up /pg=pg", "/www", "/pg/data")
        );

    [RootFact]
    public void An_untrusted_image_gets_no_volume_inside_a_folder_that_any_version_has_mounted()
    {
        _isTrusted = false;
        Assert.Matches("^/data=parts/app/data /data/inner=anonymous-[0-9a-f]+$", Start("", "/data", "/data/inner"));

        Start("/pg=pg", "/www");
        Start("", "/other");
        Assert.Matches("^/www/inner=anonymous-[0-9a-f]+$", Start("", "/www/inner"));

        Sh.Run($"mkdir {Home}/pg/inner; touch {Home}/pg/inner/file");
        Assert.Throws<IOException>(() => Start("/pg=pg", "/pg/inner"));

        Assert.Equal("/www=parts/app/www /www/inner=inner", Start("/www/inner=inner", "/www", "/www/inner"));
        Assert.Equal("/pg=pg /pg/data=parts/app/pg/data", Start("/pg=pg", "/pg/data"));
    }

    [RootFact]
    public void Nested_volumes_keep_their_files_when_a_credential_gets_their_project()
    {
        string[] volumes = ["/a", "/a/b", "/a/b/c"];
        Start("", volumes);
        Sh.Run($"cd {Home}/parts/app/a; touch outer b/middle b/c/inner");

        _isTrusted = false;
        var mounts = Start("", volumes);

        var folders = mounts.Split(' ').Select(mount => Path.Combine(Home, mount.Split('=')[1]));
        var entries = folders.Select(folder => Path.GetFileName(Assert.Single(Directory.GetFileSystemEntries(folder))));
        Assert.Equal(["outer", "middle", "inner"], entries);
        Assert.Equal(mounts, Start("", volumes));
    }

    [RootFact]
    public void A_link_in_place_of_a_nested_volume_is_neither_moved_nor_followed()
    {
        var outside = Directory.CreateDirectory(_folder.In("outside/c")).Parent!.FullName;
        Start("", "/a");
        File.CreateSymbolicLink($"{Home}/parts/app/a/b", outside);

        _isTrusted = false;
        var mounts = Start("", "/a", "/a/b", "/a/b/c").Split(' ');

        Assert.All(mounts, mount => Assert.Null(new DirectoryInfo(Path.Combine(Home, mount.Split('=')[1])).LinkTarget));
        Assert.True(Directory.Exists($"{outside}/c"));
    }

    [RootFact]
    public void An_image_cannot_choose_a_folder_with_a_line_break_in_a_volume() =>
        Assert.Throws<IOException>(() => Start("", "/data", $"/data/a\n/{HomeState.Folder}"));

    [RootFact]
    public void A_recorded_folder_cannot_lead_out_of_the_data_folder()
    {
        HomeState.Write(HomeState.PathOf(Home, "mounts", "/parts/app"), new() { ["/data"] = "/parts/app/data\n/../other" });

        Assert.Throws<IOException>(() => Start("", "/data"));
    }

    [RootFact]
    public void Files_that_version_0_4_wrote_into_the_outer_folder_stay_visible()
    {
        Sh.Run(
            $"cd {Home}; mkdir -p parts/app/www/up/a up/a site/in; echo new >parts/app/www/up/a/one; touch up/a/two site/in/three"
        );
        Sh.Run($"cd {Home}; echo old >up/a/one; touch -d 2020-01-01 up/a/one");

        for (var start = 0; start < 2; start++)
        {
            Assert.Equal(
                "/site=site /site/in=site/in /www=parts/app/www /www/up=up",
                Start("/www/up=up /site=site /site/in=in", "/www")
            );
            Assert.Equal("a/one=new a/two=", Files($"{Home}/up"));
        }
    }

    [RootFact]
    public void A_folder_that_is_added_later_takes_nothing_from_the_outer_one()
    {
        Start("", "/www");
        Sh.Run($"cd {Home}; mkdir parts/app/www/up; touch parts/app/www/up/one");

        Start("/www/up=up", "/www");

        Assert.Equal("", Files($"{Home}/up"));
    }

    [RootFact]
    public void A_volume_of_the_image_keeps_the_folder_that_was_mounted_there()
    {
        Start("/data=db", "/data");

        Assert.Equal("/data=db", Start("", "/data"));
        Assert.Equal("/data=db", Start("", "/data"));
    }

    [RootFact]
    public void A_bundle_changes_only_the_files_that_its_owner_changed()
    {
        var (local, data) = (Directory.CreateDirectory(_folder.In("local")).FullName, $"{Home}/app");
        Sh.Run($"cd {local}; mkdir old; for f in edited both kept old/gone; do echo 1 >$f; done; ln -s /etc/x link; echo 1 >db");
        StartWithBundle(local);
        Sh.Run($"cd {data}; echo p >kept; echo p >both; echo p >own; printf 'SQLite format 3\\0' >db; ln -s {Home} new");
        Sh.Run($"cd {local}; echo 2 >edited; echo 2 >both; echo 2 >db; rm -r old; mkdir new; echo 2 >new/file");

        StartWithBundle(local);

        Assert.Equal("both=2 db=SQLite format 3\0 edited=2 kept=p new/file=2 own=p", Files(data));
        Assert.Equal("/etc/x", new FileInfo($"{data}/link").LinkTarget);
        Assert.Equal("p\n", File.ReadAllText($"{Home}/{HomeState.Folder}/.replaced/app%2Fboth"));
        Assert.False(Path.Exists($"{data}/old") || Path.Exists($"{Home}/file"));
    }

    [RootFact]
    public void A_bundle_does_not_delete_the_files_that_it_lists_as_kept()
    {
        var local = Directory.CreateDirectory(_folder.In("local")).FullName;
        Sh.Run($"cd {local}; echo 1 >gone; echo 1 >kept; echo 1 >same");
        StartWithBundle(local);
        Sh.Run($"cd {local}; rm gone kept");

        StartWithBundle(local, "/kept");

        Assert.Equal("kept=1 same=1", Files($"{Home}/app"));
    }

    [RootFact]
    public void A_link_that_replaces_a_checked_folder_is_not_followed()
    {
        var (local, outside) = (_folder.In("local"), Directory.CreateDirectory(_folder.In("outside")).FullName);
        Directory.CreateDirectory($"{local}/uploaded");
        Directory.CreateDirectory($"{Home}/app");
        using var pinned = PinnedPath.Open(Home, "/app/new")!;
        Directory.Move($"{Home}/app", $"{Home}/moved");
        Directory.CreateSymbolicLink($"{Home}/app", outside);

        pinned.CreateFolder(NodeImages.FolderMode);

        Assert.Throws<IOException>(() => new BundleCopy(Home, "/app", null).Update(local, "1", ConflictRule.ReplaceAll));
        Assert.True(Directory.Exists($"{Home}/moved/new"));
        Assert.Empty(Directory.GetFileSystemEntries(outside));
    }

    [RootFact]
    public void Links_in_the_backup_of_a_database_stay_only_inside_its_volumes()
    {
        var outside = Directory.CreateDirectory(_folder.In("outside")).FullName;
        foreach (var link in new[] { $"{HomeState.Folder}/.mounts", "parts", "pg/link" })
        {
            Directory.CreateDirectory(Path.GetDirectoryName($"{Home}/{link}")!);
            Directory.CreateSymbolicLink($"{Home}/{link}", outside);
        }

        ReplicaHomes.RemoveUntrusted(Home);

        Assert.Equal("/pg=pg /www=parts/app/www", Start("/pg=pg", "/www"));
        Assert.Equal(outside, new FileInfo($"{Home}/pg/link").LinkTarget);
        Assert.Empty(Directory.GetFileSystemEntries(outside));
    }

    [RootFact]
    public void A_restored_list_of_owners_changes_nothing_outside_its_folder()
    {
        var (data, outside) = (Directory.CreateDirectory($"{Home}/data").FullName, _folder.In("outside"));
        File.WriteAllText(outside, "kept");
        File.WriteAllText($"{data}~owners", string.Join('\0', "0 0 ", "7 7 ../../outside", ""));
        File.CreateSymbolicLink($"{data}~owners.part", outside);

        new OriginalOwners(data).Restore();
        new OriginalOwners(data).Save();

        Assert.Equal(0u, UserAccount.OwnerOf(outside));
        Assert.Equal("kept", File.ReadAllText(outside));
    }

    private string Home => Directory.CreateDirectory(_folder.In("home")).FullName;

    private ContainerRequest Request(string folders)
    {
        var named = folders
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(pair => pair.Split('='))
            .ToDictionary(pair => pair[0], pair => pair[1]);
        var version = Directory.CreateDirectory(_folder.In($"version-{Guid.NewGuid()}")).FullName;
        return new ContainerRequest(version, Home, [.. named.Keys]) { PartFolder = "/parts/app", Folders = named };
    }

    /// <param name="folders">Pairs of a path in the container and a folder name.</param>
    /// <param name="volumes">The volumes that the image declares.</param>
    private string Start(string folders, params string[] volumes) =>
        string.Join(
            ' ',
            new ContainerFolders(Request(folders), new ImageInfo("id", 0, 0, volumes, [], IsOurs: false), _isTrusted)
                .Prepare()
                .OrderBy(mount => mount.Target, StringComparer.Ordinal)
                .Select(mount => $"{mount.Target}={Path.GetRelativePath(Home, mount.Source)}")
        );

    private void StartWithBundle(string local, params string[] kept)
    {
        var (request, image) = (Request("/app=app"), new ImageInfo("id", 7, 7, [], [], IsOurs: false));
        var (archive, sha256) = (_folder.In("archive"), Guid.NewGuid().ToString("N"));
        using (var packed = LocalBundle.Pack(local, new LocalBundle.Selection(Included: null, kept, Hidden: [])))
        using (var stored = File.Create(archive))
        {
            packed.CopyTo(stored);
        }

        image.Write(request.Version);
        UnpackedBundle.Unpack(archive, sha256, request.Version);
        new ContainerFolders(request with { Bundles = [new BundleSpec("local", "/app", sha256, 0)] }, image).Prepare();
    }

    private static string Files(string folder) =>
        string.Join(
            ' ',
            Directory
                .GetFiles(
                    folder,
                    "*",
                    new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint }
                )
                .Order(StringComparer.Ordinal)
                .Select(file => $"{Path.GetRelativePath(folder, file)}={File.ReadAllText(file).TrimEnd('\n')}")
        );
}
