using System.Diagnostics;
using Pryvd.Guard.Native;
using Pryvd.Tests.Agent.Drivers;

namespace Pryvd.Tests.Guard;

/// <summary>The signal that announces changed files must not terminate the process.</summary>
public sealed class ProcessTableTests
{
    private const int User = 10;
    private const int Interrupt = 2;

    [Fact]
    public async Task A_program_ends_by_a_signal_until_it_handles_or_ignores_it()
    {
        using var program = Process.Start(new ProcessStartInfo("sh", ["-c", "read go; trap : USR1; trap '' INT; read end"]) { RedirectStandardInput = true })!;
        Assert.True(ProcessTable.EndsBy(program.Id, User));
        Assert.False(ProcessTable.EndsBy(program.Id, PosixSignals.Kill));
        await program.StandardInput.WriteLineAsync("go");
        await DriverLab.Until("it handles one and ignores the other", () => !ProcessTable.EndsBy(program.Id, User) && !ProcessTable.EndsBy(program.Id, Interrupt));

        await program.StandardInput.WriteLineAsync("end");
        await program.WaitForExitAsync();
        Assert.False(ProcessTable.EndsBy(program.Id, User));
    }
}
