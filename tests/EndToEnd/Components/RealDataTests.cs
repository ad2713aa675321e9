using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Model.Copies;
using Pryvd.Tests.House;
using Pryvd.Tests.Snapshots;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// S8: the data of real programs is copied while they write. Each program must open its history snapshot, its clone and its
/// standby, and find every write that was acknowledged before the copy was made.
/// </summary>
public sealed class RealDataTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Python = "/usr/bin/python3";

    private static readonly string Script = Path.Combine(Repository.Root, "tests/EndToEnd/Components/writing_programs.py");
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The programs "lmdb" and "mapped" write through memory mappings, and never flush.</summary>
    [LabTheory(
        "mkfs.btrfs",
        "mkfs.xfs",
        "git",
        "redis-server",
        "mariadbd",
        "/usr/lib/postgresql",
        "/usr/lib/python3/dist-packages/lmdb",
        "/usr/lib/python3/dist-packages/plyvel"
    )]
    [InlineData("postgres", "btrfs", "xfs")]
    [InlineData("lmdb", "btrfs", "btrfs")]
    [InlineData("git", "btrfs", "xfs")]
    [InlineData("mapped", "xfs", "btrfs")]
    [InlineData("mariadb", "xfs", "xfs")]
    [InlineData("maildir", "xfs", "btrfs")]
    [InlineData("sqlite-wal", "xfs", "xfs")]
    [InlineData("redis", "ext4", "xfs")]
    [InlineData("leveldb", "ext4", "btrfs")]
    [InlineData("sqlite-delete", "ext4", "btrfs")]
    [Trait("Length", "Long")]
    [Trait("requirement", "S8")]
    public async Task S8_the_data_opens_from_history_clone_and_standby(string kind, string source, string target)
    {
        var (first, second) = (AddNode(source), AddNode(target));
        var (home, copies) = ($"{first.DataDir}/homes/db/0", $"{second.DataDir}/homes/db");
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        var token = await Nodes.InitAsync();
        (await first.Cli("var", "set", "pryvd.hold_ms=20000", "pryvd.dead_timeout_ms=30000")).Ok();
        (await first.CliWithInput(Component(kind), "component", "apply", "-", "--yes")).Ok();
        (await second.JoinAsync(first, token)).Ok();
        await Until.Holds("it writes", () => Task.FromResult(Acknowledged(home) > 10), Timeout, PollInterval);

        // The first rounds read whole files. Only later ones rely on change times and extents.
        var written = 0;
        for (var round = 0; round < 3; round++)
        {
            written = Acknowledged(home);
            var after = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            await Until.Holds("there is new history", () => Task.FromResult(HistoryMs(copies) > after), Timeout, PollInterval);
        }

        var beforeClone = Acknowledged(home);
        (await first.Cli("component", "clone", "db", "copy")).Ok();
        var clone = Nodes.Nodes.Select(node => $"{node.DataDir}/homes/copy/0").Single(Directory.Exists);
        NodeProcesses.KillAll(second);
        NodeProcesses.KillAll(first);

        using var standby = JsonDocument.Parse(await File.ReadAllBytesAsync($"{copies}/0.standby/whole"));
        await RequireAsync(kind, NewestHistory(copies), written);
        await RequireAsync(kind, clone, beforeClone);
        await RequireAsync(kind, $"{copies}/0.standby/{standby.RootElement.GetProperty("Tree")}", written);
    }

    /// <summary>A clone does not run the program, so its data stays as it was copied.</summary>
    private static string Component(string kind) =>
        $$"""
            component: db
            command: [sh, -c, '[ -z "$PRYVD_CLONE_OF" ] || exec sleep 100000; exec {{Python}} {{Script}} write {{kind}} .']
            standby: 2s
            update: { healthy_for: 0s }
            {{(kind == "postgres" ? "user: nobody" : "")}}
            """;

    private Node AddNode(string fileSystem)
    {
        var disk = Own(new PrivateDisk(fileSystem, megabytes: 4_000));

        // PostgreSQL runs as another user, who must be able to reach its home.
        File.SetUnixFileMode(Path.GetFullPath($"{disk.Shared}/../.."), (UnixFileMode)0b111_001_001);
        return Nodes.Add(habitat: new Habitat { Disk = disk.Shared, CommandPrefix = disk.Enter });
    }

    private static int Acknowledged(string home) => File.Exists($"{home}/acked") ? File.ReadAllLines($"{home}/acked").Length : 0;

    /// <summary>The folder of the newest history snapshot, or an empty string.</summary>
    private static string NewestHistory(string copies) =>
        (Directory.Exists(copies) ? Directory.GetDirectories(copies, $"0{CopyPolicy.HistorySuffix}*") : [])
            .Order(StringComparer.Ordinal)
            .LastOrDefault("");

    /// <summary>The time of the newest history snapshot, or 0.</summary>
    private static long HistoryMs(string copies) =>
        NewestHistory(copies).Split('-') is [.., var earliest, _] ? long.Parse(earliest, CultureInfo.InvariantCulture) : 0;

    private async Task RequireAsync(string kind, string folder, int written)
    {
        using var check = Process.Start(
            new ProcessStartInfo(Python, [Script, "check", kind, folder]) { RedirectStandardOutput = true }
        )!;
        var result = (await check.StandardOutput.ReadToEndAsync()).Trim();
        await check.WaitForExitAsync();
        Assert.True(check.ExitCode == 0, $"{folder} is broken: {result}");
        Output.WriteLine($"{folder} has {result} writes, and needs {written}");
        Assert.InRange(int.Parse(result, CultureInfo.InvariantCulture), written, int.MaxValue);
    }
}
