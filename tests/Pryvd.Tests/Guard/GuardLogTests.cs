using System.Diagnostics;
using Pryvd.Guard;
using Pryvd.Guard.Native;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Guard;

/// <summary>Invariants 7 and 10: writing its log never blocks the guard.</summary>
public sealed class GuardLogTests : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    /// <summary>Opening a pipe without a reader blocks, which simulates a hanging disk.</summary>
    [Fact]
    public void Groups_are_killed_at_their_deadlines_while_the_log_hangs()
    {
        Assert.Equal(0, Sys.MakePipe(_folder.In("log"), 0b110_000_000));
        using var log = new GuardLog(_folder.In("log"), TimeProvider.System);
        using var fence = new Fence((run, cause) => log.Log($"{run} is killed: {cause}"));
        var runs = Enumerable.Range(1, 3).Select(number => (Key: new RunKey("core", 0, number), Process: Sleeper())).ToList();
        foreach (var (key, process) in runs)
        {
            fence.Add(key, process.Id, BootClock.NowMs() + (key.Run * 200));
        }

        Assert.All(runs, run => Assert.True(run.Process.WaitForExit(WaitTimeout), $"{run.Key} still runs"));
        for (var line = 0; line < 2_000; line++)
        {
            log.Log("more than may wait");
        }

        using var read = new StreamReader(_folder.In("log"));
        Assert.True(
            SpinWait.SpinUntil(
                () =>
                    read.ReadLine()
                        ?.EndsWith("lines are missing here: the disk was blocked for too long", StringComparison.Ordinal)
                    ?? false,
                WaitTimeout
            )
        );
    }

    [Fact]
    public void Pending_lines_are_written_on_dispose()
    {
        using (var log = new GuardLog(_folder.In("log"), TimeProvider.System))
        {
            log.Log("one");
            log.Log("two");
        }

        Assert.Equal(["one", "two"], File.ReadLines(_folder.In("log")).Select(line => line.Split(' ')[1]));
    }

    [Fact]
    public void A_failure_is_logged_and_its_thread_continues()
    {
        using (var log = new GuardLog(_folder.In("log"), TimeProvider.System))
        {
            log.RunGuarded("counting files", () => throw new IOException("Too many open files"));
            log.Log("next");
        }

        var text = File.ReadAllText(_folder.In("log"));
        Assert.Contains(
            "counting files failed; the guard continues: System.IO.IOException: Too many open files",
            text,
            StringComparison.Ordinal
        );
        Assert.EndsWith("next\n", text, StringComparison.Ordinal);
    }

    /// <summary>Starts a sleeping process that leads its own process group.</summary>
    private static Process Sleeper() => Process.Start("/usr/bin/setsid", ["--wait", "/bin/sleep", "1000"]);
}
