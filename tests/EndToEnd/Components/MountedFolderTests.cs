using System.Security.Cryptography;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>A deploy sends only the local changes of a mounted folder, and a starting container sends nothing.</summary>
public sealed class MountedFolderTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Service =
        "{ image: 'localhost/tiny:1', command: [sleep, '1000'], stop_grace_period: 100ms, volumes: ['./data:/data'] }";

    private const int LargeBytes = 4 << 20;

    private string Folder => Nodes[0].PathOf("shop");

    private string LiveFolder => Path.Combine(Nodes[0].DataDir, "homes/shop/0/data");

    [ContainerFact]
    public async Task Fetched_files_are_not_sent_back_and_a_conflict_stops_the_deploy()
    {
        await CreateAsync("web");
        (await ComposeAsync("up", "-d")).Ok();
        Write(LiveFolder, "edited=1 erased=1 page=1");
        (await ComposeAsync("cp", "web:/data/.", $"{Folder}/data")).Ok();
        Write(LiveFolder, "list=live page=2");
        File.Delete($"{LiveFolder}/erased");
        Write($"{Folder}/data", "edited=2 list=local new=1");

        (await ComposeAsync("up", "-d", "--yes")).Refused(5, "./data/list");
        Assert.Equal("edited=1 list=live page=2", LiveFiles());

        (await ComposeAsync("cp", "web:/data/list", $"{Folder}/data/list")).Ok();
        (await ComposeAsync("up", "-d")).Ok();
        Assert.Equal("edited=2 list=live new=1 page=2", LiveFiles());

        Write(LiveFolder, "new=live");
        Write($"{Folder}/data", "edited=1 new=local");
        (await ComposeAsync("up", "-d", "--yes")).Refused(5, "./data/new");
        (await ComposeAsync("up", "-d", "--prefer", "local")).Ok();
        Assert.Equal("edited=1 list=live new=local page=2", LiveFiles());
    }

    [ContainerFact]
    public async Task A_restart_keeps_what_another_service_or_a_run_has_sent()
    {
        await CreateAsync("web", "worker");
        Write($"{Folder}/data", "settings=1");
        (await ComposeAsync("up", "-d")).Ok();
        Write($"{Folder}/data", "plugin=1 settings=2");
        (await ComposeAsync("up", "-d", "web")).Ok();

        (await ComposeAsync("restart", "worker")).Ok();
        Assert.Equal("plugin=1 settings=2", LiveFiles());

        Write($"{Folder}/data", "settings=3");
        (await ComposeAsync("run", "-T", "web", "sh", "-c", "exit 0")).Ok();
        (await ComposeAsync("restart", "web")).Ok();
        Assert.Equal("plugin=1 settings=3", LiveFiles());

        Write($"{Folder}/data", "settings=2");
        (await ComposeAsync("up", "-d", "web")).Ok();
        Assert.Equal("plugin=1 settings=2", LiveFiles());
    }

    [ContainerFact]
    public async Task A_rollback_undoes_what_its_deploy_sent_and_a_push_can_be_undone()
    {
        await CreateAsync("web");
        Write($"{Folder}/data", "changed=1 removed=1");
        (await ComposeAsync("up", "-d")).Ok();
        Write(LiveFolder, "generated=live");
        (await DataAsync("pull")).Ok();
        Write($"{Folder}/data", "added=2 changed=2 generated=2");
        File.Delete($"{Folder}/data/removed");
        (await ComposeAsync("restart")).Ok();
        Assert.Equal("added=2 changed=2 generated=2", LiveFiles());

        Write(LiveFolder, "changed=live");
        (await PryvdAsync("component", "rollback", "shop", "--yes")).Ok();
        Assert.Equal("changed=live generated=live removed=1", LiveFiles());

        var restorePoint = (await DataAsync("push", $"{Folder}/data", "--yes", "-o", "json"))
            .Ok()
            .Json.GetProperty("restore_point");
        Assert.Equal("added=2 changed=2 generated=2", LiveFiles());
        (await PryvdAsync("data", "restore", restorePoint.GetString()!, "--yes")).Ok();
        Assert.Equal("changed=live generated=live removed=1", LiveFiles());
    }

    [ContainerFact]
    public async Task A_deploy_stores_only_what_has_changed_in_a_large_folder()
    {
        await CreateAsync("web");
        var file = await File.ReadAllTextAsync($"{Folder}/compose.yaml");
        await File.WriteAllTextAsync(
            $"{Folder}/compose.yaml",
            file.Replace(":/data']", ":/data', './site:/site:ro']", StringComparison.Ordinal)
        );
        string[] folders = [$"{Folder}/data", $"{Folder}/site"];
        foreach (var folder in folders)
        {
            WriteLarge($"{folder}/media");
            Write(folder, "edited=1 removed=1");
        }

        (await ComposeAsync("up", "-d")).Ok();
        var stored = StoredBytes();
        Array.ForEach(folders, folder => Write(folder, "added=2"));
        (await ComposeAsync("up", "-d")).Ok();
        foreach (var folder in folders)
        {
            EditUnnoticeably($"{folder}/edited", "2");
            File.Delete($"{folder}/removed");
        }

        (await ComposeAsync("up", "-d")).Ok();
        Assert.Contains("0 changed", (await ComposeAsync("up", "-d")).Ok().Out, StringComparison.Ordinal);
        Assert.InRange(StoredBytes() - stored, 1, LargeBytes / 50);
        Assert.Equal("added=2 edited=2", LiveFiles());
        const string show = "echo /site/*; cat /site/added /site/edited; echo; busybox stat -c '%s %h' /site/media/large";
        var seen = (await ComposeAsync("exec", "-T", "web", "sh", "-c", show)).Ok().Out;
        Assert.Matches($"^/site/added /site/edited /site/media\n22\n{LargeBytes} [2-9]\n", seen);

        // A new folder is filled from the base and its layer.
        (await ComposeAsync("down")).Ok();
        Directory.Move(LiveFolder, Nodes[0].PathOf("lost"));
        Directory.Move(Path.Combine(Nodes[0].DataDir, "homes/shop/0/.pryvd-files/.bundles"), Nodes[0].PathOf("lost-record"));
        (await ComposeAsync("up", "-d")).Ok();
        Assert.Equal("added=2 edited=2", LiveFiles());
        Assert.Equal(
            await File.ReadAllBytesAsync($"{Folder}/data/media/large"),
            await File.ReadAllBytesAsync($"{LiveFolder}/media/large")
        );
    }

    [ContainerFact]
    public async Task A_pull_and_a_push_notice_every_edit_and_leave_unchanged_files_in_place()
    {
        await CreateAsync("web");
        var local = $"{Folder}/data";
        WriteLarge($"{local}/media");
        Write(local, "here=1 there=1");
        (await ComposeAsync("up", "-d")).Ok();
        (await DataAsync("pull")).Ok();

        EditUnnoticeably($"{LiveFolder}/there", "2");
        Assert.Contains("fetched ./data/there.", (await DataAsync("pull")).Ok().Out, StringComparison.Ordinal);
        Assert.Equal("2", await File.ReadAllTextAsync($"{local}/there"));

        // The handle keeps naming the live file only if no push replaces that.
        using var large = File.OpenHandle($"{LiveFolder}/media/large", share: FileShare.ReadWrite | FileShare.Delete);
        EditUnnoticeably($"{local}/here", "2");
        File.SetUnixFileMode($"{local}/media/large", UnixFileMode.UserRead);
        Write(LiveFolder, "extra=live");
        (await DataAsync("push", local, "--yes", "--no-restore-point")).Ok();
        Assert.Equal("here=2 there=2", LiveFiles());
        Assert.Equal(UnixFileMode.UserRead, File.GetUnixFileMode(large));

        Write($"{local}/media", "small=3");
        (await DataAsync("push", local, "--yes", "--no-restore-point")).Ok();
        Assert.Equal("3", await File.ReadAllTextAsync($"{LiveFolder}/media/small"));
        Assert.Equal(
            await File.ReadAllBytesAsync($"{local}/media/large"),
            await File.ReadAllBytesAsync($"{LiveFolder}/media/large")
        );
        Assert.Contains("up to date", (await DataAsync("pull")).Ok().Out, StringComparison.Ordinal);
    }

    [ContainerFact]
    public async Task A_pull_names_the_special_files_that_it_skips_in_one_note()
    {
        await CreateAsync("web");
        Write($"{Folder}/data", "here=1");
        (await ComposeAsync("up", "-d")).Ok();
        foreach (var name in (string[])["a.pipe", "b.pipe"])
        {
            using var mkfifo = System.Diagnostics.Process.Start("mkfifo", [$"{LiveFolder}/{name}"]);
            await mkfifo.WaitForExitAsync();
        }

        var notes = (await DataAsync("pull")).Ok().Error.Split('\n');

        Assert.Matches(
            @"are not fetched: [ab]\.pipe, [ab]\.pipe\.$",
            Assert.Single(notes, note => note.Contains(".pipe", StringComparison.Ordinal))
        );
    }

    private static void WriteLarge(string folder) =>
        File.WriteAllBytes($"{Directory.CreateDirectory(folder).FullName}/large", RandomNumberGenerator.GetBytes(LargeBytes));

    /// <summary>Keeps the size, the inode and the modification time.</summary>
    private static void EditUnnoticeably(string path, string content)
    {
        var time = File.GetLastWriteTimeUtc(path);
        File.WriteAllText(path, content);
        File.SetLastWriteTimeUtc(path, time);
    }

    private long StoredBytes() =>
        new DirectoryInfo(Path.Combine(Nodes[0].DataDir, "artifacts")).GetFiles().Sum(file => file.Length);

    private static void Write(string folder, string files)
    {
        foreach (var file in files.Split(' ').Select(file => file.Split('=')))
        {
            File.WriteAllText($"{folder}/{file[0]}", file[1]);
        }
    }

    private string LiveFiles() =>
        string.Join(
            ' ',
            Directory
                .GetFiles(LiveFolder)
                .Order(StringComparer.Ordinal)
                .Select(file => $"{Path.GetFileName(file)}={File.ReadAllText(file)}")
        );

    private Task<CommandResult> ComposeAsync(params string[] arguments) =>
        PryvdAsync(["compose", "-f", $"{Folder}/compose.yaml", .. arguments]);

    private Task<CommandResult> DataAsync(params string[] arguments) =>
        PryvdAsync(["data", .. arguments, "-f", $"{Folder}/compose.yaml"]);

    private Task<CommandResult> PryvdAsync(params string[] arguments) =>
        PryvdProgram.RunAsync(["--socket", Nodes[0].Socket, .. arguments]);

    private async Task CreateAsync(params string[] services)
    {
        var podman = Own(ContainerEngine.New());
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = podman.Socket } }
        );
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), "localhost/tiny:1");
        podman.Run("load", "-i", Nodes[0].PathOf("tiny.tar"));
        Directory.CreateDirectory($"{Folder}/data");
        await File.WriteAllTextAsync(
            $"{Folder}/compose.yaml",
            $"x-pryvd: {{ update: {{ healthy_for: 0s }} }}\nservices:\n{string.Concat(services.Select(name => $"  {name}: {Service}\n"))}"
        );
    }
}
