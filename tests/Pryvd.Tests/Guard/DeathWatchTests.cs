using System.Diagnostics;
using Pryvd.Guard;

namespace Pryvd.Tests.Guard;

/// <summary>H4: however a guard exits, the leased processes that it supervises are killed.</summary>
public sealed class DeathWatchTests
{
    [Fact]
    public async Task H4_a_guard_that_crashes_leaves_no_leased_run_behind()
    {
        using var leased = Process.Start(
            new ProcessStartInfo("setsid", ["sh", "-c", "echo; exec sleep 1000"]) { RedirectStandardOutput = true }
        )!;

        // Until it prints its first line, the process may still be in the process group of this test.
        await leased.StandardOutput.ReadLineAsync();
        using (var watch = new DeathWatch())
        {
            watch.EnsureStarted();
            watch.Add(leased.Id);
        }

        try
        {
            // Wait synchronously, because the thread pool may have no thread for a continuation while other tests block.
            Assert.True(leased.WaitForExit(TimeSpan.FromMinutes(1)), "the leased program runs on without a guard");
        }
        finally
        {
            leased.Kill();
        }
    }
}
