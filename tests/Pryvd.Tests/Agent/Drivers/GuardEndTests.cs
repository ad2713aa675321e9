using System.Diagnostics;
using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>
/// Invariant 9, with no daemon left to stop the instances: a guard that is PID 1 of its container gets SIGTERM.
/// </summary>
public sealed class GuardEndTests : IAsyncLifetime
{
    private readonly GuardLab _lab = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    [RootFact]
    [Trait("Length", "Slow")]
    public async Task Each_instance_is_stopped_with_its_own_signal_and_grace_period()
    {
        using var container = Process.Start(
            "unshare",
            ["--pid", "--fork", "--mount-proc", "--kill-child", GuardLab.Executable, "guard", "--data-dir", _lab.Folder]
        );
        await DriverLab.Until("the guard serves", () => File.Exists(_lab.GuardFolder.AddressPath));
        var database = _lab.Shell(
            "trap 'sleep 1; echo saved > saved; exit 5' INT; trap 'exit 6' TERM; echo ready > ready; while :; do sleep 0.02; done"
        );
        var changed = _lab.Shell(
            "trap 'exit 7' USR1; echo ready > other; while :; do sleep 0.02; done",
            new InstanceId("changed", 0)
        );
        var stubborn = _lab.Shell(
            "trap '' TERM; echo ready > third; while :; do sleep 0.02; done",
            new InstanceId("stubborn", 0)
        );
        await _lab.StartAsync(database with { Stop = new StopPolicy("SIGINT", 20_000) });
        await _lab.StartAsync(changed with { Stop = new StopPolicy("SIGTERM", 20_000) });
        await _lab.StartAsync(stubborn with { Stop = new StopPolicy("SIGTERM", 300) });
        await _lab.Driver.SetStopAsync(changed.Instance, changed.Run, new StopPolicy("SIGUSR1", 20_000), CancellationToken.None);
        Assert.Equal(new StopPolicy("SIGUSR1", 20_000), (await _lab.FindAsync(changed))!.Stop);
        await Task.WhenAll(_lab.Written("ready"), _lab.Written("other"), _lab.Written("third"));
        await _lab.EndDaemonAsync();

        DriverLab.Signal(
            int.Parse(File.ReadAllText($"/proc/{container.Id}/task/{container.Id}/children"), CultureInfo.InvariantCulture),
            PosixSignals.Terminate
        );
        await container.WaitForExitAsync().WaitAsync(DriverLab.WaitTimeout);

        Assert.Equal("saved", await _lab.Written("saved"));
        await _lab.RestartDaemonAsync();
        Assert.Equal((RunEndCause.Stopped, 5), ((await _lab.EndOf(database)).Cause, (await _lab.EndOf(database)).ExitCode));
        Assert.Equal(7, (await _lab.EndOf(changed)).ExitCode);
        Assert.Equal(
            (RunEndCause.Stopped, PosixSignals.Kill),
            ((await _lab.EndOf(stubborn)).Cause, (await _lab.EndOf(stubborn)).Signal)
        );
    }
}
