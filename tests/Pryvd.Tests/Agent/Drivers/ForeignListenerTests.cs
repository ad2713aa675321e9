using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Pryvd.Agent.Checks;
using Pryvd.Agent.Core;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>H1: a foreign process that listens on the port of an instance does not make the instance healthy.</summary>
public sealed class ForeignListenerTests : IAsyncLifetime
{
    private const string Listen =
        "perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(LocalAddr => \"127.0.0.1\", LocalPort => $ARGV[0], "
        + "Listen => 5, ReuseAddr => 1) or die; sleep 100' ";
    private readonly GuardLab _lab = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lab.DisposeAsync();

    [Fact]
    public async Task A_port_that_was_already_in_use_is_reported_and_the_instance_is_not_healthy()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();

        var change = await FirstHealthChangeAsync("exec sleep 100", ((IPEndPoint)other.LocalEndpoint).Port);

        Assert.False(change.Healthy);
        Assert.Contains(
            $"(pid {Environment.ProcessId}), which was running before this project started",
            change.Detail,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("exec ")]
    [InlineData("setsid ")]
    public async Task A_port_that_any_process_of_the_instance_listens_on_is_its_own(string how)
    {
        using var free = new TcpListener(IPAddress.Loopback, 0);
        free.Start();
        var port = ((IPEndPoint)free.LocalEndpoint).Port;
        free.Stop();

        Assert.True((await FirstHealthChangeAsync(how + Listen + port.ToString(CultureInfo.InvariantCulture), port)).Healthy);
    }

    private async Task<AgentEvent.HealthChanged> FirstHealthChangeAsync(string script, int port)
    {
        var changes = new ConcurrentQueue<AgentEvent.HealthChanged>();
        await using var runner = new CheckRunner(
            change =>
            {
                changes.Enqueue(change);
                return ValueTask.CompletedTask;
            },
            BootClock.NowMs
        );
        var run = await _lab.StartAsync(_lab.Shell(script));
        var check = new CheckSpec("up", CheckKind.Tcp, "main", "", [], 100, 5_000, 100, 1, 0);
        var once = check with { Failures = script.Contains(Listen, StringComparison.Ordinal) ? 100 : 1 };
        runner.Watch(
            run,
            Make.Assignment(run.Instance, run.Generation, Make.Spec("core") with { Checks = [once] }),
            new ProbeTarget(
                () => "127.0.0.1",
                new Dictionary<string, int> { ["main"] = port },
                new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin" },
                "/",
                "/nowhere",
                null
            )
            {
                Driver = _lab.Driver,
            }
        );
        await Within.UntilAsync(() => !changes.IsEmpty);
        return changes.First();
    }
}
