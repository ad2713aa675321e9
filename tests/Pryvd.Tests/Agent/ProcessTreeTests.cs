using System.Diagnostics;
using Pryvd.Agent.Runner;

namespace Pryvd.Tests.Agent;

public sealed class ProcessTreeTests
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

        Assert.True(ProcessTree.ReadCpuMs(shell.Id) > shell.TotalProcessorTime.TotalMilliseconds + 10);
        shell.StandardInput.Close();
    }

    [Theory]
    [InlineData("postgres", "postgres: startup recovering 000000010000000000000001", true)]
    [InlineData("postgres", "postgres: checkpointer performing end-of-recovery checkpoint", true)]
    [InlineData("postgres", "postgres: walwriter ", false)]
    [InlineData("postgres", "postgres: 15/main: walreceiver streaming 0/3000148", false)]
    [InlineData("pgbouncer", "worker", false)]
    public async Task PostgreSQL_recovers_until_it_writes_or_receives_WAL(string program, string title, bool expected)
    {
        const string script = """printf "$0" >/proc/self/comm; (exec -a "$1" bash -c 'echo started; read -r line'); exit""";
        var start = new ProcessStartInfo("/bin/bash", ["-c", script, program, title])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        using var shell = Process.Start(start)!;
        await shell.StandardOutput.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(60));

        Assert.Equal(expected, ProcessTree.IsPostgresRecovering(shell.Id));
        shell.StandardInput.Close();
    }
}
