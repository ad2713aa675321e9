using System.Diagnostics;
using Pryvd.Agent.Runner;

namespace Pryvd.Tests.Agent;

public sealed class ProcessTreeCpuTests
{
    [Fact]
    public async Task The_time_of_a_running_child_counts()
    {
        const string script = "(i=0; while [ $i -lt 100000 ]; do i=$((i + 1)); done; echo done; read -r line); exit";
        var start = new ProcessStartInfo("/bin/sh", ["-c", script])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        using var shell = Process.Start(start)!;
        await shell.StandardOutput.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(60));

        Assert.True(ProcessTreeCpu.ReadMs(shell.Id) > shell.TotalProcessorTime.TotalMilliseconds + 10);
        shell.StandardInput.Close();
    }
}
