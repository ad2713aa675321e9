using Pryvd.Hosting;

namespace Pryvd.Tests.Hosting;

public sealed class ChildProcessTests
{
    [Fact]
    public async Task Output_and_errors_may_both_exceed_their_pipes()
    {
        var child = new ChildProcess("sh", "-c", "cat; seq 50000 >&2; seq 60000; seq 50001 70000 >&2; exit 3");
        var expected = new ProcessResult(3, Numbers(60_000), Numbers(70_000));

        Assert.Equal(expected, child.Run());
        Assert.Equal(expected, await child.RunAsync(CancellationToken.None));

        static string Numbers(int count) => string.Join('\n', Enumerable.Range(1, count));
    }

    [Fact]
    public void A_child_is_killed_when_its_reader_fails()
    {
        var child = new ChildProcess("sh", "-c", "echo $$; exec sleep 600");

        var pid = Assert.Throws<FormatException>(() => child.Run(output => throw new FormatException(output.ReadLine()))).Message;

        Assert.True(SpinWait.SpinUntil(() => !Directory.Exists($"/proc/{pid}"), TimeSpan.FromSeconds(30)));
    }

    [Theory]
    [InlineData("--default-signal=INT", 30_000, 130)]
    [InlineData("--ignore-signal=INT", 50, 137)]
    public async Task An_interrupted_child_is_killed_only_after_its_grace_period(string handling, int graceMs, int exitCode)
    {
        using var process = new ChildProcess("env", handling, "sh", "-c", "echo ready; exec sleep 600").Start(Pipes.Output);
        await process.StandardOutput.ReadLineAsync();

        await ChildProcess.InterruptAsync(process, TimeSpan.FromMilliseconds(graceMs));

        Assert.Equal(exitCode, process.ExitCode);
    }
}
