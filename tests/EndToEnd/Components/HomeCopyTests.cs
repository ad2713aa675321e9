using System.Globalization;
using System.Text.Json;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// S1: failures while a home is copied, and the contents of the copy. The third node has only a small disk for homes.
/// </summary>
[Trait("Category", "Net")]
public sealed class HomeCopyTests(ITestOutputHelper output) : ClusterTest(output), IDisposable
{
    private const string Instance = "data/0";
    private const int Megabytes = 16;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private Node Target => Nodes[1];

    private Node Full => Nodes[2];

    [LabFact("ip", "nft", "python3")]
    [Trait("requirement", "S1")]
    public async Task S1_a_copy_resumes_after_a_network_failure_preserves_everything_and_is_rolled_back_on_a_full_disk()
    {
        var network = Own(new LabNetwork(3));
        await Nodes.FormAsync(network.Habitats);
        await ApplyAsync();
        var source = await NodeAsync();
        var listing = Fill(HomeOf(source));

        // All data is compared, but data that has already arrived is not sent again.
        var before = SentBy(source);
        network.SetQuota(from: 0, to: 1, bytes: Megabytes << 19);
        var job = await MoveAsync(Target, "--limit", "4MiB/s", "--verify");
        await Until.Holds("a part of it has arrived", () => Task.FromResult(ArrivedOn(Target) > Megabytes << 18), Timeout);
        network.CutBoth(0, 1);
        network.RemoveQuota(1);
        await Until.Holds(
            "the copy is interrupted",
            async () =>
                (await Full.Cli("job", "watch", $"{job}", "--node", Target.Name)).Out.Contains(
                    "interrupted",
                    StringComparison.Ordinal
                ),
            Timeout
        );
        Assert.Equal("running", (await JobAsync(job)).GetProperty("state").GetString());
        network.Heal();
        Assert.Equal("done", (await WaitForJobAsync(job)).GetProperty("state").GetString());
        Assert.Equal(Target, await NodeAsync());
        Assert.Equal(listing, List(HomeOf(Target)));
        Assert.InRange(SentBy(source) - before, Megabytes << 20, Megabytes * 5L << 18);

        // A disk that is too small is detected before copying. A disk that fills up during the copy causes no data loss.
        var full = await MoveToSmallDiskAsync("not enough free space");
        Shell.Run("mount", "-o", "remount,size=400m", full);

        // The disk cannot be made smaller than its contents.
        network.SetQuota(from: 1, to: 2, bytes: Megabytes * 3L << 17);
        job = await MoveAsync(Full, "--limit", "4MiB/s");
        await Until.Holds("a part of it has arrived", () => Task.FromResult(ArrivedOn(Full) > Megabytes << 17), Timeout);
        Shell.Run("mount", "-o", $"remount,size={Megabytes / 2}m", full);
        network.RemoveQuota(2);
        await RequireRolledBackAsync(job, "has no space for the remaining data");

        // The homes' own disk is watched like the disk of the data folder. Deleting the partial copy can free space again.
        await Until.Holds(
            "the full disk is reported",
            async () =>
            {
                Shell.TryRun("dd", "if=/dev/zero", $"of={full}/ballast", "bs=1M", $"count={Megabytes}", "conv=notrunc");
                return (await Full.Cli("status", "-o", "json")).Out.Contains($"at {full} is full", StringComparison.Ordinal);
            },
            Timeout
        );
    }

    public new void Dispose()
    {
        Nodes.Nodes.ToList().ForEach(NodeProcesses.KillAll);
        Shell.TryRun("umount", Path.Combine(Full.DataDir, "homes"));
        Shell.Run("rm", ["-rf", .. Nodes.Nodes.Select(node => Path.Combine(node.DataDir, "homes"))]);
        base.Dispose();
    }

    private static string HomeOf(Node node) => Path.Combine(node.DataDir, "homes", Instance);

    /// <summary>Creates a large file and one of every kind of directory entry.</summary>
    private static string Fill(string home)
    {
        Shell.Run(
            "sh",
            "-ec",
            $"""
            mkdir -p "{home}/odd/sub" && cd "{home}/odd"
            head -c {Megabytes << 20} /dev/urandom > large
            echo text > file && chmod 640 file && chown 1234:2345 file && ln file again
            ln -s /etc/passwd out && ln -s nowhere broken && mkfifo pipe && mknod null c 1 3
            truncate -s 2M sparse && printf x >> sparse
            : > "$(printf 'caf\351 \n\t"x')"
            python3 - <<'END'
            import os, socket, struct
            socket.socket(socket.AF_UNIX).bind("socket")
            os.setxattr("file", "user.note", b"kept")
            nobody = 0xffffffff
            entries = [(1, 6, nobody), (2, 4, 4321), (4, 4, nobody), (16, 4, nobody), (32, 0, nobody)]
            os.setxattr("file", "system.posix_acl_access", struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries))
            END
            """
        );
        return List(home);
    }

    /// <summary>
    /// Lists the type, mode, owners, link count, size, time and target of each entry, plus extended attributes, ACLs and a
    /// content hash. Also checks that the sparse file is still sparse.
    /// </summary>
    private static string List(string home) =>
        Shell.Run(
            "sh",
            "-ec",
            $"""
            cd "{home}/odd"
            find . -printf '%y %m %U:%G %n %s %T@ %l %p\0' | sort -z | tr '\0' '\n' | cat -v
            python3 -c 'import os; print([(name, os.getxattr("file", name)) for name in sorted(os.listxattr("file"))])'
            cat large file sparse | md5sum
            [ "$(du -k sparse | cut -f1)" -lt 100 ]
            """
        );

    /// <summary>Returns the number of bytes that the node has sent over the network.</summary>
    private static long SentBy(Node node)
    {
        var output = Shell.Run(node.Habitat.CommandPrefix[0], [.. node.Habitat.CommandPrefix.Skip(1), "cat", "/proc/net/dev"]);
        return long.Parse(
            output
                .Split('\n')
                .Single(line => line.Contains("host0:", StringComparison.Ordinal))
                .Split(':')[1]
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)[8],
            CultureInfo.InvariantCulture
        );
    }

    /// <summary>Returns how many bytes of the large file have arrived. The file is written in place.</summary>
    private static long ArrivedOn(Node node) =>
        Directory.Exists(Path.GetDirectoryName(HomeOf(node)))
        && Directory
            .GetDirectories(Path.GetDirectoryName(HomeOf(node))!, "0.copying-*")
            .Select(folder => new FileInfo(Path.Combine(folder, "home", "odd", "large")))
            .FirstOrDefault()
            is { Exists: true } file
            ? file.Length
            : 0;

    /// <returns>The third node's homes directory.</returns>
    private async Task<string> MoveToSmallDiskAsync(string reason)
    {
        var homes = Path.Combine(Full.DataDir, "homes");
        Directory.CreateDirectory(homes);
        Shell.Run("mount", "-t", "tmpfs", "-o", "size=100m,mode=0711", "homes", homes);
        await RequireRolledBackAsync(await MoveAsync(Full), reason);
        return homes;
    }

    /// <summary>
    /// Asserts that the job failed with the given reason, the source still serves, and nothing is left on the target.
    /// </summary>
    private async Task RequireRolledBackAsync(long job, string reason)
    {
        var end = await WaitForJobAsync(job);
        Assert.Equal("failed", end.GetProperty("state").GetString());
        Assert.Contains(reason, end.GetProperty("message").GetString(), StringComparison.Ordinal);
        Assert.Equal(Target, await NodeAsync());
        await Until.Holds("nothing of the copy is left", () => Task.FromResult(ArrivedOn(Full) == 0), Timeout);
    }

    private async Task ApplyAsync()
    {
        var file = Nodes[0].PathOf("data.yaml");
        await File.WriteAllTextAsync(file, "component: data\ncommand: [/bin/sleep, infinity]\n");
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();
        if (await NodeAsync() != Nodes[0])
        {
            await WaitForJobAsync(await MoveAsync(Nodes[0]));
        }
    }

    private async Task<long> MoveAsync(Node to, params string[] more) =>
        (await Nodes[0].CliJson(["component", "move", Instance, "--to", to.Name, "--detach", .. more]))
            .Ok()
            .Json.GetProperty("job")
            .GetInt64();

    private async Task<JsonElement> WaitForJobAsync(long job) =>
        (
            await Until.Found(
                $"job {job} has ended",
                async () =>
                    await JobAsync(job) is var now && now.GetProperty("state").GetString() is "done" or "failed" or "cancelled"
                        ? (object)now
                        : null,
                Timeout
            )
        )
            is JsonElement end
            ? end
            : default;

    private async Task<JsonElement> JobAsync(long job) => (await Nodes[0].CliJson("job", "show", $"{job}")).Ok().Json;

    private async Task<Node> NodeAsync()
    {
        var shown = (await Nodes[0].CliJson("component", "show", "data"))
            .Ok()
            .Json.GetProperty("component")
            .GetProperty("instances")
            .EnumerateArray()
            .Single();
        Assert.Equal("healthy", shown.GetProperty("state").GetString());
        return Nodes.Nodes.Single(node => node.Name == shown.GetProperty("node").GetString());
    }
}
