using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Sessions;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Agent.Data;

/// <summary>R3, invariant 11: a home is created once, and its marker file proves that the data is still there.</summary>
public sealed class HomeFoldersTests : IDisposable
{
    private const string Memory = "/dev/shm";

    private readonly TemporaryFolder _folder = new();
    private string? _elsewhere;

    private AgentPaths Paths => new(_folder.Path);

    private string Home => Paths.Home(Make.Core0);

    private HomeFolders Folders => new(Paths, "cluster-1", TimeProvider.System);

    [Fact]
    public async Task Temporary_files_may_vanish_while_the_data_folder_is_made_traversable()
    {
        var paths = Enumerable.Range(0, 2_000).Select(number => $"{_folder.Path}/{number}.tmp").ToList();
        paths.ForEach(path => File.WriteAllText(path, ""));
        var kept = $"{_folder.Path}/kept";
        await File.WriteAllTextAsync(kept, "");

        var deletion = Task.Run(() => paths.ForEach(File.Delete));
        do
        {
            HomeFolders.AllowTraversal(_folder.Path);
        } while (!deletion.IsCompleted);

        await deletion;
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(kept));
    }

    [Fact]
    public void A_home_is_created_once_and_found_again_for_the_same_assignment()
    {
        var assignment = Make.Assignment(Make.Core0, 7);
        Folders.Ensure(assignment);
        File.WriteAllText(Path.Combine(Home, "data"), "precious");

        Assert.Null(Folders.Ensure(assignment));
        Assert.Null(Folders.Ensure(assignment with { HomeMade = true }));
        Assert.Null(Folders.Ensure(assignment with { HomeMade = true, Generation = 9 }));
        Assert.Equal("precious", File.ReadAllText(Path.Combine(Home, "data")));
    }

    [Fact]
    public void The_built_in_proxy_starts_empty_on_a_replacement_machine_but_other_instances_on_each_node_do_not()
    {
        var proxy = Specs.Files.Read(FrontDoorFile.Read()).Specs[0] with { User = null };
        var assignment = Make.Assignment(Make.Core0, 7, proxy) with { HomeMade = true };

        Assert.Throws<DataLostException>(() => Folders.Ensure(assignment with { Spec = proxy with { Backup = true } }));
        Assert.Throws<DataLostException>(() => Folders.Ensure(assignment with { Spec = proxy with { Traffic = "" } }));
        Assert.Null(Folders.Ensure(assignment));
        Assert.Null(HomeFolders.FindDataError(assignment, Home));
    }

    [Fact]
    public void The_built_in_name_server_starts_empty_on_a_replacement_machine()
    {
        var server = Specs.Files.One(FrontDoorFile.Read("public-dns")) with { User = null };

        Assert.Null(Folders.Ensure(Make.Assignment(Make.Core0, 7, server) with { HomeMade = true }));
    }

    [Fact]
    public void No_home_is_created_beneath_the_mount_point_of_an_image()
    {
        File.WriteAllText($"{Paths.Homes}.img", "");

        Assert.Throws<IOException>(() => Folders.Ensure(Make.Assignment(Make.Core0, 7)));
        Assert.False(Directory.Exists(Home));
    }

    /// <summary>A move can still copy the home to another node, where the user may exist.</summary>
    [Fact]
    public void A_home_is_created_even_if_the_user_of_the_instance_does_not_exist()
    {
        var assignment = Make.Assignment(Make.Core0, 7);
        Assert.Contains(
            "no user nobody-has-this",
            Assert
                .Throws<IOException>(() =>
                    Folders.Ensure(assignment with { Spec = assignment.Spec with { User = "nobody-has-this" } })
                )
                .Message,
            StringComparison.Ordinal
        );
        Assert.NotNull(HomeMarker.Read(Home));
        Assert.Null(Folders.Ensure(assignment));
    }

    [Fact]
    public void A_missing_marker_is_lost_data_whatever_else_is_there()
    {
        var assignment = Make.Assignment(Make.Core0, 7) with { HomeMade = true };
        Assert.Throws<DataLostException>(() => Folders.Ensure(assignment));
        Assert.False(Directory.Exists(Home));

        Directory.CreateDirectory(Home);
        File.WriteAllText(Path.Combine(Home, "data"), "without its marker");
        Assert.Throws<DataLostException>(() => Folders.Ensure(assignment));
        Assert.Single(Directory.EnumerateFileSystemEntries(Home));
    }

    [Fact]
    public void A_lost_home_adopts_a_folder_with_its_modes_but_existing_data_is_never_replaced()
    {
        var assignment = Make.Assignment(Make.Core0, 7) with { HomeMade = true };
        Directory.CreateDirectory(Home);
        var from = CreateDataFolder("backup");
        Folders.Adopt(assignment, from + "/", _ => true, marker: null);

        Assert.Null(Folders.Ensure(assignment));
        Assert.False(Directory.Exists(from));
        Assert.Equal("of backup", File.ReadAllText(Path.Combine(Home, "data")));
        Assert.Equal((UnixFileMode)0b110_100_000, File.GetUnixFileMode(Path.Combine(Home, "data")));

        var other = CreateDataFolder("other");
        Assert.Contains(
            "has its data",
            Assert.Throws<IOException>(() => Folders.Adopt(assignment, other, _ => true, marker: null)).Message,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "has its data",
            Assert.Throws<IOException>(() => Folders.ResetToEmpty(assignment)).Message,
            StringComparison.Ordinal
        );
        File.Delete(Path.Combine(Home, HomeMarker.FileName));
        Assert.Contains(
            "pryvd never merges folders",
            Assert.Throws<IOException>(() => Folders.Adopt(assignment, other, _ => true, marker: null)).Message,
            StringComparison.Ordinal
        );

        // The files are there and only the marker is missing.
        Folders.Adopt(assignment, Home, _ => true, marker: null);
        Assert.Null(Folders.Ensure(assignment));
        Assert.Equal("of backup", File.ReadAllText(Path.Combine(Home, "data")));
    }

    /// <summary>S9: current users are not mistaken for earlier owners of their names.</summary>
    [Fact]
    public void S9_an_adopted_folder_keeps_the_user_positions_in_its_marker()
    {
        var assignment = Make.Assignment(Make.Core0, 7) with { HomeMade = true };
        var from = CreateDataFolder("moved");
        Assert.Null(Folders.MarkerOf(assignment, from));
        foreach (
            var other in new[]
            {
                HomeMarker.Create("cluster-2", assignment, default),
                HomeMarker.Create("cluster-1", assignment with { Instance = new InstanceId("core", 1) }, default),
            }
        )
        {
            other.Write(from);
            Assert.Null(Folders.MarkerOf(assignment, from));
        }

        (HomeMarker.Create("cluster-1", assignment, default) with { Left = "5", Given = "6" }).Write(from);
        Folders.Adopt(assignment, from, _ => true, Folders.MarkerOf(assignment, from));
        Assert.True(HomeMarker.Read(Home) is { Left: "5", Given: "6", IsReturned: true });
    }

    /// <summary>M14: the node restarted with an older disk, and newer data exists elsewhere.</summary>
    [Fact]
    public void A_home_on_an_older_disk_is_used_only_by_a_follower_or_after_it_is_adopted()
    {
        var assignment = Make.Assignment(Make.Core0, 7);
        Folders.Ensure(assignment);
        var later = assignment with { Generation = 20, HomeFrom = 20, HomeMade = true };
        Assert.Contains(
            $"'pryvd component adopt core/0 --from {Home}'",
            Assert.Throws<DataLostException>(() => Folders.Ensure(later)).Message,
            StringComparison.Ordinal
        );
        Assert.Null(Folders.Ensure(later.WithRole(InstanceRole.Follower, 21)));
        Assert.Throws<DataLostException>(() => Folders.Ensure(later));

        // Moves, standbys and backups use the same check, and so does an instance that was removed for a while.
        Assert.Contains("newer data may exist", HomeFolders.FindDataError(later, Home), StringComparison.Ordinal);
        Assert.Throws<DataLostException>(() => Folders.Ensure(later with { HomeMade = false }));

        Folders.Adopt(later, Home, _ => true, marker: null);
        Assert.Null(HomeFolders.FindDataError(later, Home));
        Assert.Null(Folders.Ensure(later));
    }

    /// <summary>
    /// The disk image was taken while the data was being copied to this node. Once the instance has run again, its assignment no
    /// longer mentions the older disk.
    /// </summary>
    [Fact]
    public void A_folder_adopted_on_an_older_disk_is_not_replaced_by_a_leftover_copy_on_that_disk()
    {
        var assignment = Make.Assignment(Make.Core0, 20) with { HomeMade = true, HomeJob = 5, HomeFrom = 20 };
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(Paths.Copied(Make.Core0, 5)).FullName, "data"), "half of it");
        Assert.Throws<DataLostException>(() => Folders.Ensure(assignment));
        Folders.Adopt(assignment, CreateDataFolder("backup"), _ => true, marker: null);

        Assert.Null(Folders.Ensure(assignment with { HomeFrom = 0 }));
        Assert.Equal("of backup", File.ReadAllText(Path.Combine(Home, "data")));
    }

    /// <summary>
    /// The home's disk may be newer than the node's disk and than the standby. This must not count as lost data, which would
    /// trigger an automatic failover.
    /// </summary>
    [ProgramFact("mount", asRoot: true)]
    public void A_home_on_its_own_disk_waits_for_an_operator_when_its_node_restarts_with_an_older_disk()
    {
        var assignment = Make.Assignment(Make.Core0, 7);
        Folders.Ensure(assignment);
        Sh.Run($"mount --bind {Home} {Home}");
        try
        {
            var failure = Assert.Throws<IOException>(() =>
                Folders.Ensure(assignment with { Generation = 20, HomeFrom = 20, HomeMade = true })
            );
            Assert.Contains($"'pryvd component adopt core/0 --from {Home}'", failure.Message, StringComparison.Ordinal);
        }
        finally
        {
            Sh.Run($"umount --lazy {Home}");
        }
    }

    [Fact]
    public void A_folder_that_the_node_or_another_instance_uses_cannot_be_adopted()
    {
        var assignment = Make.Assignment(Make.Core0, 7) with { HomeMade = true };
        var next = Paths.Home(new InstanceId("core", 1));
        Directory.CreateDirectory(next);
        File.CreateSymbolicLink(_folder.In("link"), next);
        foreach (var from in new[] { next, Paths.Homes, _folder.Path, "/", _folder.In("link"), _folder.In("none") })
        {
            Assert.Throws<IOException>(() => Folders.Adopt(assignment, from, _ => true, marker: null));
        }

        Assert.True(Directory.Exists(next));
        Folders.Adopt(assignment, next, _ => false, marker: null);
        Assert.Null(Folders.Ensure(assignment));
    }

    [Fact]
    public void From_another_node_on_this_machine_only_the_home_of_the_same_instance_can_be_adopted()
    {
        var assignment = Make.Assignment(Make.Core0, 7) with { HomeMade = true };
        var (here, there) = (new AgentPaths(_folder.In("n1")), new AgentPaths(_folder.In("n2")));
        var folders = new HomeFolders(here, "cluster-1", TimeProvider.System);
        var (own, next) = (there.Home(Make.Core0), there.Home(new InstanceId("core", 1)));
        Directory.CreateDirectory(own);
        Directory.CreateDirectory(next);
        File.WriteAllText(DataFolder.Create(there.Data, null).LocalPath, "");
        foreach (var from in new[] { next, there.Homes, there.Data })
        {
            Assert.Contains(
                "belongs to another node",
                Assert.Throws<IOException>(() => folders.Adopt(assignment, from, _ => false, marker: null)).Message,
                StringComparison.Ordinal
            );
        }

        folders.Adopt(assignment, own, _ => false, marker: null);
        Assert.True(Directory.Exists(next));
        Assert.False(Directory.Exists(own));
    }

    [OtherDiskFact]
    public void A_folder_on_another_disk_is_not_moved_and_the_error_explains_how_to_copy_it()
    {
        _elsewhere = Directory.CreateDirectory($"{Memory}/{Path.GetFileName(_folder.Path)}").FullName;
        var assignment = Make.Assignment(Make.Core0, 7) with { HomeMade = true };
        Assert.Contains(
            $"'cp -aT {_elsewhere} {Home}.copy'",
            Assert.Throws<IOException>(() => Folders.Adopt(assignment, _elsewhere, _ => true, marker: null)).Message,
            StringComparison.Ordinal
        );
        Assert.True(Directory.Exists(_elsewhere));
        Assert.False(Path.Exists(Home));
    }

    [ProgramFact("chown", asRoot: true)]
    public void Data_of_another_machine_belongs_to_the_user_of_the_instance()
    {
        var assignment = Make.Assignment(Make.Core0, 7) with { HomeMade = true };
        var source = CreateDataFolder("given");
        Sh.Run($"chown -R 4711:4712 {source}");
        Folders.Adopt(assignment with { Spec = assignment.Spec with { User = "daemon" } }, source, _ => true, marker: null);

        Assert.Equal((1u, 1u), FileStat.FromPath(Path.Combine(Home, "data")) is { } data ? (data.Owner, data.Group) : default);
    }

    /// <summary>A daemon that systemd starts sees its folders through such separate mounts.</summary>
    [ProgramFact("mount", asRoot: true)]
    public void A_folder_behind_another_mount_of_the_same_disk_need_not_be_copied()
    {
        using var outside = new TemporaryFolder();
        var source = Directory.CreateDirectory(outside.In("core")).FullName;
        Sh.Run($"mount --bind {outside.Path} {outside.Path}");
        try
        {
            var assignment = Make.Assignment(Make.Core0, 7) with { HomeMade = true };
            Assert.Contains(
                $"'mv -T {source} {Home}.copy'",
                Assert.Throws<IOException>(() => Folders.Adopt(assignment, source, _ => true, marker: null)).Message,
                StringComparison.Ordinal
            );
            Assert.True(Directory.Exists(source));
        }
        finally
        {
            Sh.Run($"umount --lazy {outside.Path}");
        }
    }

    [Fact]
    public void Abandoning_the_data_creates_an_empty_home_and_files_without_a_marker_are_put_aside()
    {
        var assignment = Make.Assignment(Make.Core0, 7) with { HomeMade = true };
        Assert.Null(Folders.ResetToEmpty(assignment));
        Assert.Null(Folders.Ensure(assignment));

        Directory.Move(Home, $"{Home}.away");
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(Home).FullName, "data"), "without its marker");
        var aside = Folders.ResetToEmpty(assignment);
        Assert.Equal("without its marker", File.ReadAllText(Path.Combine(aside!, "data")));
        Assert.Null(Folders.Ensure(assignment));
        Assert.Equal([HomeMarker.FileName], Directory.EnumerateFileSystemEntries(Home).Select(Path.GetFileName));
    }

    [Fact]
    public void A_home_left_by_an_earlier_instance_is_reused_and_reported_to_the_cluster()
    {
        var folders = Folders;
        Assert.Equal(HomeList.Empty, folders.All());
        Folders.Ensure(Make.Assignment(Make.Core0, 7));
        File.WriteAllText(Path.Combine(Home, "data"), "of the former life");
        Directory.CreateDirectory(Paths.Home(new InstanceId("core", 1)));

        Assert.Equal([Make.Core0], folders.All().Instances);
        Assert.Same(folders.All(), folders.All());
        Assert.Equal(Folders.All().Hash, folders.All().Hash);
        Assert.Equal(HomeList.Empty, new HomeFolders(Paths, "cluster-2", TimeProvider.System).All());
        Assert.Contains("continues with the data", Folders.Ensure(Make.Assignment(Make.Core0, 20)), StringComparison.Ordinal);
        Assert.Equal("of the former life", File.ReadAllText(Path.Combine(Home, "data")));
    }

    [Fact]
    public void Files_without_a_marker_are_put_aside_neither_used_nor_deleted()
    {
        Directory.CreateDirectory(Home);
        File.WriteAllText(Path.Combine(Home, "data"), "somebody's");

        var output = Folders.Ensure(Make.Assignment(Make.Core0, 20));

        Assert.Equal([HomeMarker.FileName], Directory.EnumerateFileSystemEntries(Home).Select(Path.GetFileName));
        var aside = Directory.GetDirectories(Path.GetDirectoryName(Home)!).Single(d => d != Home);
        Assert.Contains(aside, output, StringComparison.Ordinal);
        Assert.Equal("somebody's", File.ReadAllText(Path.Combine(aside, "data")));
        Assert.Equal([Make.Core0], Folders.All().Instances);
    }

    [Fact]
    public void A_home_of_another_cluster_or_with_an_invalid_marker_is_left_alone()
    {
        Folders.Ensure(Make.Assignment(Make.Core0, 7));
        var other = new HomeFolders(Paths, "cluster-2", TimeProvider.System);
        Assert.Contains(
            "cluster-1",
            Assert.Throws<IOException>(() => other.Ensure(Make.Assignment(Make.Core0, 7))).Message,
            StringComparison.Ordinal
        );

        File.WriteAllText(Path.Combine(Home, HomeMarker.FileName), "{ nonsense");
        Assert.Throws<IOException>(() => Folders.Ensure(Make.Assignment(Make.Core0, 7)));
        File.WriteAllText(Path.Combine(Home, HomeMarker.FileName), "{}");
        Assert.Throws<IOException>(() => Folders.Ensure(Make.Assignment(Make.Core0, 7)));
    }

    [Fact]
    public void Scratch_folders_are_deleted_and_homes_are_kept()
    {
        var scratch = Make.Assignment(Make.Core0, 7, Make.Spec("core", leased: true));
        Folders.Ensure(scratch);
        Folders.Ensure(Make.Assignment(Make.Core0, 7));

        Assert.Equal(Home, Folders.CleanUp(Make.Core0));
        Assert.False(Directory.Exists(Paths.Scratch(Make.Core0)));
        Assert.True(Directory.Exists(Home));
    }

    [Fact]
    public void A_user_that_does_not_exist_is_reported()
    {
        var assignment = Make.Assignment(Make.Core0, 7, Make.Spec("core") with { User = "pryvd-nobody-has-this" });

        Assert.Contains(
            "no user pryvd-nobody-has-this",
            Assert.Throws<IOException>(() => Folders.Ensure(assignment)).Message,
            StringComparison.Ordinal
        );
    }

    [ProgramFact("sh", asRoot: true)]
    public void A_run_as_user_gets_to_its_home_and_to_nothing_else()
    {
        File.WriteAllText(_folder.In("state-0.db"), "");
        File.SetUnixFileMode(_folder.In("state-0.db"), (UnixFileMode)0b110_100_100);
        Folders.Ensure(Make.Assignment(Make.Core0, 7, Make.Spec("core") with { User = "nobody" }));

        Assert.Equal((UnixFileMode)0b110_000_000, File.GetUnixFileMode(_folder.In("state-0.db")));
        Assert.Equal((UnixFileMode)0b111_001_001, File.GetUnixFileMode(Paths.Homes) & (UnixFileMode)0b111_111_111);
        Assert.Equal((UnixFileMode)0b111_000_000, File.GetUnixFileMode(Home));
    }

    [Theory]
    [InlineData("rm .pryvd-home")]
    [InlineData("echo nonsense >.pryvd-home")]
    [InlineData("sed -i s/core/other/ .pryvd-home")]
    [InlineData("sed -i 's/\"Job\":5/\"Job\":2/' .pryvd-home")]
    [InlineData("rm .pryvd-home; mkdir .pryvd-home .pryvd-home.tmp")]
    public void A_marker_that_a_service_has_deleted_or_replaced_is_restored(string script)
    {
        var assignment = Make.Assignment(Make.Core0, 7) with { HomeJob = 5 };
        Folders.Ensure(assignment);
        var marker = HomeMarker.Read(Home)!;
        Sh.Run($"cd {Home}; touch data; {script}");

        Assert.Contains("has been restored", Folders.Ensure(assignment with { HomeMade = true }), StringComparison.Ordinal);
        Assert.Equal(marker, HomeMarker.Read(Home)! with { IsReturned = false });
    }

    [Theory]
    [InlineData("rm 0/.pryvd-home 0/data")]
    [InlineData("mv 0 away; mkdir 0; touch 0/data")]
    public void A_folder_that_was_emptied_or_exchanged_does_not_get_the_marker(string script)
    {
        Folders.Ensure(Make.Assignment(Make.Core0, 7));
        Sh.Run($"cd {Home}/..; touch 0/data; {script}");

        Assert.Throws<DataLostException>(() => Folders.Ensure(Make.Assignment(Make.Core0, 7) with { HomeMade = true }));

        Sh.Run($"touch {Home}/first-recovered-file");
        Assert.Throws<DataLostException>(() => Folders.Ensure(Make.Assignment(Make.Core0, 7) with { HomeMade = true }));
        Folders.Markers.RepairLeft(Make.Core0);
        Assert.Null(HomeMarker.Read(Home));
    }

    [Fact]
    public void A_home_that_its_instance_has_left_gets_its_marker_back()
    {
        Folders.Ensure(Make.Assignment(Make.Core0, 7));
        var marker = HomeMarker.Read(Home);
        Sh.Run($"cd {Home}; touch data; echo nonsense >.pryvd-home");

        Folders.Markers.RepairLeft(Make.Core0);

        Assert.Equal(marker, HomeMarker.Read(Home));
    }

    /// <summary>An instance can replace its marker with anything.</summary>
    [Theory]
    [InlineData("mkfifo .pryvd-home")]
    [InlineData("truncate -s 256M ../large; ln -s ../large .pryvd-home")]
    [InlineData("truncate -s 256M .pryvd-home")]
    public async Task A_marker_replaced_by_a_fifo_or_a_huge_file_neither_blocks_nor_is_read_completely(string script)
    {
        Folders.Ensure(Make.Assignment(Make.Core0, 7));
        Sh.Run($"cd {Home}; rm .pryvd-home; {script}");

        var (read, failed) = await Task.Run(() =>
            {
                var before = GC.GetAllocatedBytesForCurrentThread();
                var failure = Record.Exception(() => Folders.Ensure(Make.Assignment(Make.Core0, 7)));
                return (GC.GetAllocatedBytesForCurrentThread() - before, failure);
            })
            .WaitAsync(TimeSpan.FromSeconds(20));

        Assert.Contains("cannot be read", Assert.IsType<IOException>(failed).Message, StringComparison.Ordinal);
        Assert.InRange(read, 0, 1 << 20);
    }

    [Fact]
    public void Deleting_a_scratch_folder_handles_names_that_are_not_UTF_8_and_does_not_follow_links()
    {
        Folders.Ensure(Make.Assignment(Make.Core0, 7, Make.Spec("core", leased: true)));
        Sh.Run(
            $"mkdir {_folder.Path}/other; touch {_folder.Path}/other/kept; cd {Paths.Scratch(Make.Core0)}; "
                + $"ln -s {_folder.Path}/other link; mkdir $(printf 'a\\377b'); touch $(printf 'a\\377b/c\\376')"
        );

        Folders.CleanUp(Make.Core0);

        Assert.False(Directory.Exists(Paths.Scratch(Make.Core0)));
        Assert.True(File.Exists(_folder.In("other/kept")));
    }

    /// <summary>
    /// A program may have planted a hard link to another user's file, or a symbolic link. The owner of neither target may change.
    /// </summary>
    [RootFact]
    public void The_files_of_a_home_change_owner_with_the_user_of_the_component_and_back()
    {
        var assignment = Make.Assignment(Make.Core0, 7);
        Folders.Ensure(assignment);
        var (outside, linked) = (_folder.In("outside"), _folder.In("linked"));
        File.WriteAllText(outside, "of somebody else");
        File.WriteAllText(linked, "of somebody else");
        Shell(
            $"cd {Home} && mkdir -m 755 a && echo 1 >a/own && ln a/own a/again && echo 2 >a/daemons && "
                + $"chown 1:1 a/daemons && ln {outside} a/planted && ln -s {linked} a/link && : >\"$(printf 'a/\\377')\" && "
                + "chmod 750 ."
        );

        string Owners() => Shell($"cd {Home} && stat -c '%U' . a a/own a/again a/daemons a/link | tr '\\n' ' '; stat -c %a .");
        Folders.Ensure(assignment with { HomeMade = true, Spec = assignment.Spec with { User = "nobody" } });
        Assert.Equal("nobody nobody nobody nobody nobody nobody 750\n", Owners());
        Assert.Equal("root root root\n", Shell($"stat -c %U {outside} {linked} {Home}/a/planted | xargs"));

        // Simulate a crash of the node in the middle of the ownership change.
        Shell($"chown root {Home} {Home}/a/own");
        Folders.Ensure(assignment with { HomeMade = true, Spec = assignment.Spec with { User = "nobody" } });
        Assert.Equal("nobody nobody nobody nobody nobody nobody 750\n", Owners());

        Folders.Ensure(assignment with { HomeMade = true });
        Assert.Equal("root root root root daemon root 750\n", Owners());
    }

    /// <summary>Version 0.3 changed the owner of the folder, but not of its contents.</summary>
    [RootFact]
    public void A_home_whose_owner_an_earlier_version_changed_is_chowned_recursively()
    {
        var assignment = Make.Assignment(Make.Core0, 7);
        Folders.Ensure(assignment);
        (HomeMarker.Read(Home)! with { Before = new HomeMarker.Owner(0, 0) }).Write(Home);
        Shell($"cd {Home} && echo 1 >own && chown nobody .");

        Folders.Ensure(assignment with { HomeMade = true, Spec = assignment.Spec with { User = "nobody" } });
        Assert.Equal("nobody nobody\n", Shell($"stat -c %U {Home} {Home}/own | xargs"));
        Folders.Ensure(assignment with { HomeMade = true });
        Assert.Equal("root root\n", Shell($"stat -c %U {Home} {Home}/own | xargs"));
    }

    private static string Shell(string script)
    {
        using var shell = System.Diagnostics.Process.Start(
            new System.Diagnostics.ProcessStartInfo("sh", ["-c", script]) { RedirectStandardOutput = true }
        )!;
        var output = shell.StandardOutput.ReadToEnd();
        shell.WaitForExit();
        Assert.Equal(0, shell.ExitCode);
        return output;
    }

    /// <summary>
    /// An update that names a user may fail, and the previous version needs its folder with the original owner.
    /// </summary>
    [RootFact]
    public void A_home_returns_to_its_original_owner_when_its_component_no_longer_names_a_user()
    {
        var assignment = Make.Assignment(Make.Core0, 7);
        Folders.Ensure(assignment);
        new UserAccount("app", 4_321, 4_322).Chown(Home, recursive: false);
        foreach (
            var (user, owner) in new[]
            {
                (null, 4_321u),
                ("nobody", UserAccount.Find("nobody").User),
                ("daemon", UserAccount.Find("daemon").User),
                (null, 4_321u),
            }
        )
        {
            Folders.Ensure(assignment with { HomeMade = true, Spec = assignment.Spec with { User = user } });
            Assert.Equal(owner, UserAccount.OwnerOf(Home));
        }
    }

    public void Dispose()
    {
        _folder.Dispose();
        if (_elsewhere is not null)
        {
            Directory.Delete(_elsewhere, recursive: true);
        }
    }

    /// <summary>Creates a folder with data next to the homes, like a home that an operator moved away.</summary>
    private string CreateDataFolder(string name)
    {
        var folder = Directory.CreateDirectory($"{Paths.Homes}/core/{name}").FullName;
        File.WriteAllText(Path.Combine(folder, "data"), $"of {name}");
        File.SetUnixFileMode(Path.Combine(folder, "data"), (UnixFileMode)0b110_100_000);
        return folder;
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class OtherDiskFactAttribute : FactAttribute
    {
        public OtherDiskFactAttribute()
        {
            var isOther =
                Directory.Exists(Memory) && new DriveInfo(Memory).DriveFormat != new DriveInfo(Path.GetTempPath()).DriveFormat;
            Skip = isOther ? null : $"{Memory} is missing, or has the file system of the temporary folder";
        }
    }
}
