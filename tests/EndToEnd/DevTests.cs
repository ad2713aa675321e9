using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;

namespace EndToEnd;

/// <summary>
/// M1: 'pryvd dev' leaves nothing running, however it exits. The tests use their own network namespace, because its ports are
/// fixed.
/// </summary>
[Collection(nameof(RealDaemons))]
public sealed class DevTests : IDisposable
{
    private readonly LabNetwork _network = new(1);
    private readonly ConcurrentQueue<string> _output = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-dev-").FullName;

    [LabTheory("ip", "nft", "setsid")]
    [InlineData(Signals.Terminate, Signals.Terminate)]
    [InlineData(Signals.Kill)]
    public async Task M1_no_daemon_outlives_dev_however_it_ends(params int[] signals)
    {
        using var dev = await StartAsync();
        Assert.NotEmpty(Daemons());
        foreach (var signal in signals)
        {
            Signals.Send(dev, signal);
        }

        await Until.Holds("no daemon is left", () => Task.FromResult(!Daemons().Any()));
        await dev.WaitForExitAsync();
    }

    [LabFact("ip", "nft", "setsid")]
    public async Task A_killed_daemon_is_restarted_and_a_reset_creates_a_new_cluster()
    {
        Directory.Delete(_folder);
        using var dev = await StartAsync("--no-examples", "--reset");
        await Until.Holds("the cluster is up", () =>
            Task.FromResult(_output.Any(line => line.Contains("cluster is up", StringComparison.Ordinal)))
        );
        var killed = Daemons().Single(IsDaemon);
        using (var process = Process.GetProcessById(killed))
        {
            process.Kill();
        }

        await Until.Holds("another daemon runs", () => Task.FromResult(Daemons().Any(id => id != killed && IsDaemon(id))));
        Signals.Send(dev, Signals.Terminate);
        await dev.WaitForExitAsync();
        File.WriteAllText(Path.Combine(_folder, "mine"), "");
        var old = File.ReadAllText(Path.Combine(_folder, "n1", "recovery.key"));

        using var again = await StartAsync("--no-examples", "--reset");

        await Until.Holds("a new cluster is made", () =>
            Task.FromResult(
                File.Exists(Path.Combine(_folder, "n1", "recovery.key"))
                    && File.ReadAllText(Path.Combine(_folder, "n1", "recovery.key")) is { Length: > 0 } key
                    && key != old
            )
        );
        Assert.True(File.Exists(Path.Combine(_folder, "mine")));
    }

    [LabFact("ip", "nft", "setsid")]
    public async Task An_example_that_already_exists_is_left_unchanged()
    {
        using (var dev = await StartAsync())
        {
            await WaitForOutputAsync("core is applied");
            Signals.Send(dev, Signals.Terminate);
            await dev.WaitForExitAsync();
        }

        using var again = await StartAsync();
        await WaitForOutputAsync("core already exists and is left unchanged");
        Signals.Send(again, Signals.Terminate);
        await again.WaitForExitAsync();
        await Until.Holds("no daemon is left", () => Task.FromResult(!Daemons().Any()));
    }

    private Task WaitForOutputAsync(string text) =>
        Until.Holds(
            $"it says: {text}",
            () => Task.FromResult(_output.Any(line => line.Contains(text, StringComparison.Ordinal))),
            TimeSpan.FromMinutes(2)
        );

    public void Dispose()
    {
        foreach (var pid in Daemons())
        {
            using var process = Process.GetProcessById(pid);
            process.Kill();
        }

        _network.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task<Process> StartAsync(params string[] more)
    {
        var dev = PryvdProgram.Start(
            ["dev", "--nodes", "1", "--data-dir", _folder, .. more],
            commandPrefix: _network.Habitats[0].CommandPrefix
        );
        Orphans.Adopt(dev);
        dev.OutputDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        dev.BeginOutputReadLine();
        await Until.Holds("the daemon runs", () => Task.FromResult(File.Exists(Path.Combine(_folder, "n1.sock"))));
        return dev;
    }

    /// <summary>Excludes each daemon's companion shell, which has the same arguments.</summary>
    private static bool IsDaemon(int id) =>
        ReadCommandLine($"/proc/{id}") is var line
        && !line.StartsWith("sh\0", StringComparison.Ordinal)
        && line.Contains("\0run\0--config\0", StringComparison.Ordinal);

    /// <summary>
    /// Returns the processes that were started with this test's node directory. 'pryvd dev' itself only names the parent
    /// directory.
    /// </summary>
    private IEnumerable<int> Daemons()
    {
        foreach (var folder in Directory.GetDirectories("/proc"))
        {
            if (
                int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out var id)
                && ReadCommandLine(folder).Contains($"{_folder}/n1\0", StringComparison.Ordinal)
            )
            {
                yield return id;
            }
        }
    }

    private static string ReadCommandLine(string folder)
    {
        try
        {
            return File.ReadAllText(Path.Combine(folder, "cmdline"));
        }
        catch (IOException)
        {
            // The process has exited.
            return "";
        }
    }
}
