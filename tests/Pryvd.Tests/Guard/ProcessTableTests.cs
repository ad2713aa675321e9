using System.Diagnostics;
using Pryvd.Guard.Native;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Guard;

/// <summary>The signal that announces changed files must not terminate the process.</summary>
public sealed class ProcessTableTests
{
    private const int SigUsr1 = 10;
    private const int SigInt = 2;

    [Fact]
    public async Task A_signal_would_terminate_a_process_until_it_handles_or_ignores_it()
    {
        using var process = Process.Start(
            new ProcessStartInfo("sh", ["-c", "read go; trap : USR1; trap '' INT; read end"]) { RedirectStandardInput = true }
        )!;
        Assert.True(ProcessTable.HasDefaultAction(process.Id, SigUsr1));
        Assert.False(ProcessTable.HasDefaultAction(process.Id, PosixSignals.Kill));
        await process.StandardInput.WriteLineAsync("go");
        await DriverLab.Until("it handles one and ignores the other", () =>
            !ProcessTable.HasDefaultAction(process.Id, SigUsr1) && !ProcessTable.HasDefaultAction(process.Id, SigInt)
        );

        await process.StandardInput.WriteLineAsync("end");
        await process.WaitForExitAsync();
        Assert.False(ProcessTable.HasDefaultAction(process.Id, SigUsr1));
    }
}
