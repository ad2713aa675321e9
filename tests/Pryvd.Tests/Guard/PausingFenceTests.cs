using System.Collections.Concurrent;
using System.Diagnostics;
using Pryvd.Guard;
using Pryvd.Guard.Native;
using Pryvd.Mirror.Gate;

namespace Pryvd.Tests.Guard;

/// <summary>Invariant 7: at the end of its lease, a container is silenced by its gate, or else killed.</summary>
public sealed class PausingFenceTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [Fact]
    public void Only_a_container_whose_gate_enforces_the_lease_outlives_it_and_only_until_it_is_stopped()
    {
        using var kills = new BlockingCollection<(long Run, FenceCause Cause)>();
        using var fence = new Fence((run, cause) => kills.Add((run.Run, cause)));
        using Process gated = StartGroup(),
            other = StartGroup();
        var (key, cell) = (new RunKey("shop", 0, 1), LeaseCell.TryCreate(gated.Id)!);
        Assert.Null(SharedLease.TryOpen(cell.Path, other.Id));
        using var shared = SharedLease.TryOpen(cell.Path, gated.Id)!;
        shared.MarkEnforced();

        var endMs = BootClock.NowMs();
        fence.Add(key, gated.Id, endMs, cell);
        fence.Add(new RunKey("shop", 0, 2), other.Id, endMs, LeaseCell.TryCreate(other.Id));
        Assert.Equal((2L, FenceCause.Lease), NextKill());
        Assert.False(fence.HasKilled(key) || shared.IsValid);

        fence.SetLease(key, BootClock.NowMs() + 600_000);
        Assert.True(shared.IsValid);

        fence.SetLease(key, BootClock.NowMs());
        fence.LimitGrace(key, BootClock.NowMs() + 600_000);
        Assert.Equal((1L, FenceCause.Lease), NextKill());
        Assert.True(gated.WaitForExit(Timeout) && other.WaitForExit(Timeout));

        (long, FenceCause) NextKill() => kills.TryTake(out var kill, Timeout) ? kill : default;
    }

    private static Process StartGroup()
    {
        var process = Process.Start(
            new ProcessStartInfo("setsid", ["sh", "-c", "echo; exec sleep 600"]) { RedirectStandardOutput = true }
        )!;
        process.StandardOutput.ReadLine();
        return process;
    }
}
