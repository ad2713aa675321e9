using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Cli;

/// <summary>
/// R5: a command that waits for a component exits, and does not report success, when another client stops, deletes or changes the
/// component.
/// </summary>
public sealed class ComponentConcurrentChangeTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("apply FILE --yes")]
    [InlineData("scale web=2")]
    [InlineData("restart web --yes")]
    [InlineData("stop web --yes")]
    [InlineData("trigger web")]
    public async Task Commands_fail_when_the_component_is_being_deleted(string line)
    {
        var (before, deleting) = (
            Web(line.StartsWith("trigger", StringComparison.Ordinal) ? "scheduled" : "healthy"),
            Web("healthy")
        );
        (deleting.Deleting, deleting.Stopped) = (true, line.StartsWith("stop", StringComparison.Ordinal));
        var run = await Run(line, before, deleting);
        Assert.Contains(run.ExitCode, new[] { ExitCode.NotFound, ExitCode.Conflict });
        Assert.Contains("deleted", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_restart_fails_when_the_component_is_stopped_meanwhile()
    {
        var stopped = Web("stopped");
        stopped.Stopped = true;
        stopped.Instances.ToList().ForEach(instance => instance.Wanted = false);
        var run = await Run("restart web --yes", Web("healthy"), stopped);
        Assert.Equal(ExitCode.Conflict, run.ExitCode);
        Assert.Contains("web was stopped in the meantime.", run.Error.ToString(), StringComparison.Ordinal);
    }

    /// <summary>The instance on that node gets the new version, and therefore restarts, when its node returns.</summary>
    [Fact]
    public async Task A_restart_does_not_wait_for_an_update_on_an_unreachable_node()
    {
        var updating = HealthyWaitTests.WithUpdate("updating", "2 of 3 instances have the new version", Web("healthy"));
        updating.Instances.Add(HealthyWaitTests.NewInstance("web/2", "unknown", "still has version 1"));
        var run = await Run("restart web --yes", Web("healthy"), updating);
        Assert.Equal(
            (ExitCode.Done, "2 of 3 instances of web restarted and healthy.\n"),
            (run.ExitCode, run.Out.ToString()[^47..])
        );
    }

    [Fact]
    public async Task A_run_that_is_stopped_has_failed()
    {
        var stopped = Web("stopped");
        stopped.Stopped = true;

        // The cluster's clock was set back after the last run.
        stopped
            .Instances.ToList()
            .ForEach(instance =>
                instance.Runs.Insert(
                    0,
                    new PastRun
                    {
                        StartMs = 3,
                        EndMs = 4,
                        Failure = "it was stopped before it had ended",
                    }
                )
            );
        var run = await Run("trigger web", Web("scheduled"), stopped);
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(
            "note: web/0 failed: it was stopped before it had ended\n",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_run_that_never_began_because_its_component_was_stopped_is_not_waited_for()
    {
        var stopped = Web("stopped");
        stopped.Stopped = true;
        stopped.Instances.ToList().ForEach(instance => instance.Wanted = false);
        var run = await Run("trigger web", Web("scheduled"), stopped);
        Assert.Equal(ExitCode.Conflict, run.ExitCode);
        Assert.Contains("web was stopped in the meantime.", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_run_that_cannot_start_is_not_waited_for()
    {
        var failed = Web("failed");
        failed.Instances.ToList().ForEach(instance => instance.Detail = "There is no such program.");
        var run = await Run("trigger web", Web("scheduled"), failed, "60s", new HealthyWaitTests.FastClock());
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(
            "error: web/0 cannot run on n1: There is no such program; web/1 cannot run on n1: There is no such program.\n",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_run_that_is_no_longer_scheduled_is_not_waited_for()
    {
        var (removed, changed) = (Web("healthy"), Web("healthy"));
        removed.Instances.RemoveAt(1);
        changed.Instances[0].NextRunMs = 0;
        changed.Instances[0].Runs.Clear();
        foreach (var (after, lost) in new[] { (removed, "web/1"), (changed, "web/0") })
        {
            var run = await Run("trigger web", Web("scheduled"), after);
            Assert.Equal(ExitCode.Conflict, run.ExitCode);
            Assert.Contains($"{lost} no longer has a schedule", run.Error.ToString(), StringComparison.Ordinal);
        }
    }

    /// <summary>Runs a command while the component changes from one state to another.</summary>
    private async Task<CliRun> Run(
        string line,
        Component before,
        Component after,
        string timeout = "20s",
        TimeProvider? clock = null
    )
    {
        await File.WriteAllTextAsync(_folder.In("web.yaml"), "component: web\ncommand: [/bin/web]\n");
        await using var daemon = await FakeDaemon.Started();
        var applied = new ApplyComponentsReply
        {
            Index = 7,
            Components =
            {
                new ComponentDiff { Name = "web", Change = "changed" },
            },
            Versions = { 2 },
        };
        daemon
            .On<ApplyComponentsRequest>(_ => applied)
            .On<ScaleComponentRequest>(_ => applied)
            .On<ChangeComponentRequest>(_ => new WriteReply { Index = 7 });
        daemon.On<GetComponentRequest>(_ => new GetComponentReply { Component = before });
        daemon.OnStream<WatchComponentsRequest>(
            async (_, write, stop) =>
            {
                await write(new ComponentNews { Component = after });
                await write(new ComponentNews { Synced = true });
                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        var run = new CliRun(daemon) { Clock = clock ?? TimeProvider.System };
        await run.ExecuteAsync([
            "component",
            .. line.Replace("FILE", _folder.In("web.yaml"), StringComparison.Ordinal).Split(' '),
            "--timeout",
            timeout,
        ]);
        return run;
    }

    private static Component Web(string state)
    {
        var web = HealthyWaitTests.Web(
            HealthyWaitTests.NewInstance("web/0", state, ""),
            HealthyWaitTests.NewInstance("web/1", state, "")
        );
        foreach (var instance in web.Instances)
        {
            instance.NextRunMs = 100;
            instance.Runs.Add(new PastRun { StartMs = 5, EndMs = 6 });
        }

        return web;
    }
}
