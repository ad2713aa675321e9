using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Cli;

/// <summary>R5: tests what apply, scale and stop wait for, and what they report when it does not happen.</summary>
public sealed class HealthyWaitTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public HealthyWaitTests() => File.WriteAllText(Path_, ComponentApplyTests.Yaml);

    private string Path_ => _folder.In("web.yaml");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Apply_waits_until_all_instances_are_healthy_in_the_new_version_and_shows_the_steps()
    {
        await using var daemon = await StartDaemon();
        WatchSends(
            daemon,
            Web(NewInstance("web/0", "healthy", "still has version 1")),
            Web(NewInstance("web/0", "starting")),
            Web(NewInstance("web/0", "healthy"))
        );
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.True(run.ExitCode == ExitCode.Done, run.Error.ToString());
        Assert.Equal(
            "~ component web (changed)\nweb/0  n1  healthy\nweb/0  n1  starting\nweb/0  n1  healthy\n"
                + "1 component applied, 1 changed; all instances are healthy.\n",
            run.Out.ToString()
        );
        Assert.Equal(ComponentApplyTests.Yaml, daemon.RequestsOf<ApplyComponentsRequest>()[0].Files[0].Yaml);
        Assert.Equal(["web"], Assert.Single(daemon.RequestsOf<WatchComponentsRequest>()).Names);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task Apply_fails_when_its_update_is_halted_or_replaced_by_a_newer_version()
    {
        await using var daemon = await StartDaemon();
        WatchSends(
            daemon,
            WithUpdate(
                "halted",
                "web/0 is crash_loop: exit code 1",
                Web(NewInstance("web/0", "crash_loop"), NewInstance("web/1", "healthy", "still has version 1"))
            )
        );
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(
            "its update is halted: web/0 is crash_loop: exit code 1.",
            run.Error.ToString(),
            StringComparison.Ordinal
        );

        WatchSends(daemon, Web(NewInstance("web/0", "starting")), Version(3, Web(NewInstance("web/0", "healthy"))));
        run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.Equal(ExitCode.Conflict, run.ExitCode);
        Assert.Contains("Version 2 of web was replaced by version 3", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task R5_apply_waits_for_the_end_of_the_update_and_reports_why_it_was_rolled_back()
    {
        await using var daemon = await StartDaemon();
        WatchSends(
            daemon,
            WithUpdate("updating", "", Web(NewInstance("web/0", "healthy"))),
            WithUpdate("updating", "1 of 1", Web(NewInstance("web/0", "unhealthy"))),
            Web(NewInstance("web/0", "healthy"))
        );
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Contains("web/0  n1  unhealthy\nweb/0  n1  healthy\n", run.Out.ToString(), StringComparison.Ordinal);

        var rolledBack = WithUpdate("rolled_back", "", Version(3, Web(NewInstance("web/0", "healthy"))));
        (rolledBack.Update.Failed, rolledBack.Update.Reason) = (2, "web/0 crashed");
        WatchSends(daemon, Web(NewInstance("web/0", "starting")), rolledBack);
        run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(
            "Version 2 of web failed and was rolled back automatically: web/0 crashed.",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("waiting", ExitCode.Done, "1 component applied, 1 changed. look at it.\n")]
    [InlineData("paused", ExitCode.Failed, "updates of web are paused: look at it.")]
    public async Task R5_apply_returns_when_the_update_waits_for_an_operator(string state, int exitCode, string expected)
    {
        await using var daemon = await StartDaemon();
        WatchSends(
            daemon,
            WithUpdate(
                state,
                "look at it",
                Web(NewInstance("web/0", "healthy"), NewInstance("web/1", "healthy", "still has version 1"))
            )
        );
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.Equal(exitCode, run.ExitCode);
        Assert.Contains(expected, run.Out.ToString() + run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task V5_each_instance_has_one_line_on_a_terminal()
    {
        await using var daemon = await StartDaemon();
        WatchSends(
            daemon,
            Web(NewInstance("web/0", "starting"), NewInstance("web/1", "healthy")),
            Web(NewInstance("web/0", "healthy"), NewInstance("web/1", "healthy"))
        );
        var run = new CliRun(daemon) { OutIsTerminal = true };
        Assert.Equal(ExitCode.Done, await run.ExecuteAsync(["component", "apply", Path_, "--yes"]));
        Assert.Contains(
            "\u001b[2Aweb/0  n1  healthy\u001b[K\nweb/1  n1  healthy\u001b[K\n",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// This happens when the daemon restarts for an upgrade, for example. The previous state stays in effect until the new watch
    /// is synced.
    /// </summary>
    [Fact]
    public async Task Apply_keeps_waiting_across_a_restart_of_the_daemon()
    {
        await using var daemon = await StartDaemon();
        daemon.OnStream<WatchComponentsRequest>(
            async (_, write, stop) =>
            {
                var isBack = daemon.RequestsOf<WatchComponentsRequest>().Count > 2;
                await write(new ComponentNews { Component = Web(NewInstance("web/0", isBack ? "healthy" : "starting")) });
                await (
                    daemon.RequestsOf<WatchComponentsRequest>().Count == 2
                        ? throw FakeDaemon.Rejection(StatusCode.Unavailable, "going away")
                        : write(Synced)
                );
                await (isBack ? Task.Delay(Timeout.Infinite, stop) : Task.CompletedTask);
            }
        );
        Assert.Equal(ExitCode.Done, (await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes")).ExitCode);
        Assert.Equal(3, daemon.RequestsOf<WatchComponentsRequest>().Count);
    }

    [Fact]
    public async Task A_stopped_component_is_not_reported_as_healthy_after_apply()
    {
        await using var daemon = await StartDaemon();
        var stopped = Web(NewInstance("web/0", "stopped", ""));
        stopped.Stopped = true;
        WatchSends(daemon, stopped);
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.EndsWith("\n1 component applied, 1 changed.\n", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            "project web is stopped, so nothing runs; 'pryvd component start web' starts it.",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "\"healthy\": false",
            (await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes", "-o", "json")).Out.ToString(),
            StringComparison.Ordinal
        );
    }

    /// <summary>The stop must be complete because the operator may copy the data next.</summary>
    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_stop_waits_until_the_instances_have_exited_and_names_the_unreachable_ones()
    {
        await using var daemon = await StartDaemon();
        daemon
            .On<GetComponentRequest>(_ => new GetComponentReply { Component = Web(NewInstance("web/0", "healthy")) })
            .On<ChangeComponentRequest>(_ => new WriteReply { Index = 7 });
        var unreachable = NewInstance("web/1", "unknown", "");
        unreachable.Detail = "node n2 is dead; it last reported healthy";
        Component[] steps =
        [
            Web(NewInstance("web/0", "healthy", "is to stop"), unreachable),
            Web(NewInstance("web/0", "stopped", ""), unreachable),
        ];
        steps.ToList().ForEach(step => step.Stopped = true);
        WatchSends(daemon, steps);
        var run = await CliRun.RunAsync(daemon, "component", "stop", "web");
        Assert.EndsWith(
            "web/0  n1  stopped\nweb is stopped; 'pryvd component start web' starts it.\n",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "note: web/1 may still run: node n2 is dead; it last reported healthy.\n",
            run.Error.ToString(),
            StringComparison.Ordinal
        );

        WatchSends(daemon, steps[0]);
        run = await CliRun.RunAsync(daemon, "component", "stop", "web", "--timeout", "3s");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("web is being stopped, but after 3 s web/0 is to stop.", run.Error.ToString(), StringComparison.Ordinal);
        Assert.StartsWith(
            "web is being stopped; ",
            (await CliRun.RunAsync(daemon, "component", "stop", "web", "--detach")).Out.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_delete_waits_until_the_component_is_gone_or_only_lost_nodes_have_it()
    {
        await using var daemon = await StartDaemon();
        daemon.On<DeleteComponentRequest>(_ => new WriteReply { Index = 7 });
        Component[] steps =
        [
            Web(NewInstance("web/0", "healthy", "is to stop"), NewInstance("web/1", "unknown", "")),
            Web(NewInstance("web/1", "unknown", "")),
        ];
        steps.ToList().ForEach(step => step.Deleting = true);
        WatchSends(daemon, steps);
        var run = await CliRun.RunAsync(daemon, "component", "delete", "web", "--yes");
        Assert.True(run.ExitCode == ExitCode.Done, run.Error.ToString());
        Assert.EndsWith(
            "note: the deletion of web completes when the node of web/1 can be reached.\n",
            run.Error.ToString(),
            StringComparison.Ordinal
        );

        WatchSends(daemon, steps[0]);
        run = await CliRun.RunAsync(daemon, "component", "delete", "web", "--yes", "--timeout", "3s");
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Contains("note: after 3 s web is still being deleted: web/0", run.Error.ToString(), StringComparison.Ordinal);

        WatchSends(daemon, steps[0], Web(NewInstance("web/0", "starting")));
        Assert.Empty((await CliRun.RunAsync(daemon, "component", "delete", "web", "--yes")).Error.ToString());
    }

    [Theory]
    [InlineData("its last version stays for a week.", "removed; its last version stays for a week.")]
    [InlineData("", "removed; its data stays on its nodes.")]
    public async Task The_delete_prompt_says_what_the_daemon_keeps(string afterDelete, string prompt)
    {
        await using var daemon = await StartDaemon();
        daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = Web(NewInstance("web/0", "healthy")),
            AfterDelete = afterDelete,
        });

        Assert.Contains(
            prompt,
            (await CliRun.RunAsync(daemon, "component", "delete", "web")).Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Apply_ends_when_its_component_is_deleted_meanwhile()
    {
        await using var daemon = await StartDaemon();
        daemon.OnStream<WatchComponentsRequest>(
            async (_, write, stop) =>
            {
                await write(new ComponentNews { Component = Web(NewInstance("web/0", "starting")) });
                await write(Synced);
                await write(
                    new ComponentNews
                    {
                        Component = new Component { Name = "web" },
                        Removed = true,
                    }
                );
                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.Equal(ExitCode.NotFound, run.ExitCode);
        Assert.Contains(
            "Project web was deleted before all services were healthy.",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task Apply_says_what_it_waited_for_when_it_times_out()
    {
        await using var daemon = await StartDaemon();
        WatchSends(
            daemon,
            Web(
                NewInstance("web/0", "crash_loop"),
                new Instance
                {
                    Id = "web/1",
                    State = "pending",
                    Missing = "has no node yet",
                }
            )
        );
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes", "--timeout", "3s");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(
            "after 3 s not all services are healthy: web/0 is crash_loop; web/1 has no node yet.",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
        Assert.Contains("pryvd explain web/0", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("unknown", false)]
    [InlineData("starting", true)]
    public async Task Apply_suggests_undoing_the_data_only_if_the_new_version_may_have_failed(string state, bool isSuggested)
    {
        await using var daemon = await StartDaemon();
        var web = Web(NewInstance("web/0", "healthy"), NewInstance("web/1", state));
        web.Update = new ComponentUpdate { State = "updating", Data = "used" };
        WatchSends(daemon, web);
        daemon.On<GetComponentRequest>(_ => new GetComponentReply { Component = web });
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes", "--timeout", "1s");

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Equal(isSuggested, run.Error.ToString().Contains("--data", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Apply_fails_early_when_all_remaining_instances_are_in_a_crash_loop()
    {
        await using var daemon = await StartDaemon();
        WatchSends(daemon, Web(NewInstance("web/0", "crash_loop")), Web(NewInstance("web/0", "starting")));
        var run = new CliRun(daemon) { Clock = new FastClock() };
        Assert.Equal(ExitCode.Failed, await run.ExecuteAsync(["component", "apply", Path_, "--yes"]));
        Assert.Contains(
            "some services are not becoming healthy: web/0 is starting.",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "'pryvd explain web/0' shows the reason and the project's last output",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task Apply_does_not_give_up_while_the_cluster_inspects_a_failed_version()
    {
        await using var daemon = await StartDaemon();
        var inspected = WithUpdate("updating", "", Web(NewInstance("web/0", "crash_loop")));
        inspected.Update.Reason = "web/0 crashed";
        WatchSends(daemon, inspected);
        daemon.On<GetComponentRequest>(_ => new GetComponentReply { Component = inspected });
        var run = new CliRun(daemon) { Clock = new FastClock() };

        await run.ExecuteAsync(["component", "apply", Path_, "--yes", "--timeout", "4s"]);

        Assert.Contains("after 4 s not all services are healthy", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task Scale_explains_early_why_an_instance_has_no_node_and_keeps_waiting()
    {
        await using var daemon = await StartDaemon();
        var explained = new TaskCompletionSource();
        daemon.On<ScaleComponentRequest>(_ => new ApplyComponentsReply
        {
            Components =
            {
                new ComponentDiff { Name = "web", Change = "changed" },
            },
            Versions = { 2 },
        });
        daemon.On<ExplainInstanceRequest>(_ =>
        {
            explained.TrySetResult();
            return new ExplainInstanceReply { Next = { "its data is on two nodes" } };
        });
        daemon.OnStream<WatchComponentsRequest>(
            async (_, write, stop) =>
            {
                await write(
                    new ComponentNews
                    {
                        Component = Web(
                            new Instance
                            {
                                Id = "web/0",
                                State = "pending",
                                Missing = "has no node yet",
                            }
                        ),
                    }
                );
                await write(Synced);
                await explained.Task.WaitAsync(stop);
                await write(new ComponentNews { Component = Web(NewInstance("web/0", "healthy")) });
                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        var run = await CliRun.RunAsync(daemon, "component", "scale", "web=1", "--timeout", "60s");
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Contains("web/0 has no node yet: its data is on two nodes", run.Error.ToString(), StringComparison.Ordinal);
    }

    /// <summary>
    /// Waiting is pointless, because nothing that is applied or set later helps. An instance that keeps running with its previous
    /// file does not count as updated either.
    /// </summary>
    [Theory]
    [InlineData("failed", "is failed on n1")]
    [InlineData("healthy", "runs on n1, but file a.conf could not be made anew")]
    [Trait("Length", "Slow")]
    public async Task A_template_over_a_limit_is_refused_at_once(string state, string missing)
    {
        await using var daemon = await StartDaemon();
        var refused = NewInstance("web/0", state, missing);
        refused.Note = "template_refused";
        WatchSends(daemon, Web(refused));
        var began = TimeProvider.System.GetTimestamp();
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains($"web/0 {missing}", run.Error.ToString(), StringComparison.Ordinal);
        Assert.InRange(TimeProvider.System.GetElapsedTime(began), TimeSpan.Zero, TimeSpan.FromSeconds(15));
    }

    /// <summary>The node renders the files shortly after it receives the new version.</summary>
    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_file_that_cannot_be_rendered_is_reported_although_the_instance_was_healthy_at_first()
    {
        await using var daemon = await StartDaemon();
        daemon.On<ApplyComponentsRequest>(_ => new ApplyComponentsReply
        {
            Components =
            {
                new ComponentDiff
                {
                    Name = "web",
                    Change = "changed",
                    Fields = { new FieldDiff { Path = "files.a.conf.template" } },
                },
            },
            Versions = { 2 },
        });
        var refused = NewInstance("web/0", "healthy", "runs on n1, but file a.conf could not be made anew");
        refused.Note = "template_refused";
        WatchSends(daemon, Web(NewInstance("web/0", "healthy")), Web(refused));
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(
            "web/0 runs on n1, but file a.conf could not be made anew",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    private static ComponentNews Synced => new() { Synced = true };

    /// <summary>Makes the watch send the initial state of the component, then each change, and then stay idle.</summary>
    internal static void WatchSends(FakeDaemon daemon, params Component[] steps) =>
        daemon.OnStream<WatchComponentsRequest>(
            async (_, write, stop) =>
            {
                foreach (var (component, number) in steps.Select((component, number) => (component, number)))
                {
                    await write(new ComponentNews { Component = component });
                    await (number == 0 ? write(Synced) : Task.CompletedTask);
                }

                await Task.Delay(Timeout.Infinite, stop);
            }
        );

    internal static async Task<FakeDaemon> StartDaemon()
    {
        var daemon = await FakeDaemon.Started();
        daemon.On<ApplyComponentsRequest>(_ => new ApplyComponentsReply
        {
            Index = 7,
            Components =
            {
                new ComponentDiff { Name = "web", Change = "changed" },
            },
            Versions = { 2 },
        });
        WatchSends(daemon, Web());
        return daemon;
    }

    /// <summary>A clock that runs ten times as fast.</summary>
    internal sealed class FastClock : TimeProvider
    {
        public override long GetTimestamp() => base.GetTimestamp() * 10;
    }

    internal static Component Web(params Instance[] instances) =>
        new()
        {
            Name = "web",
            Version = 2,
            SpecJson = """{"count":1}""",
            Instances = { instances },
        };

    private static Component Version(long version, Component component)
    {
        component.Version = version;
        return component;
    }

    internal static Component WithUpdate(string state, string detail, Component component)
    {
        component.Update = new ComponentUpdate { State = state, Detail = detail };
        return component;
    }

    /// <param name="missing">The unmet condition, or null to derive it from the state.</param>
    internal static Instance NewInstance(string id, string state, string? missing = null) =>
        new()
        {
            Id = id,
            Node = "n1",
            State = state,
            Wanted = true,
            SpecVersion = 2,
            Missing = missing ?? (state == "healthy" ? "" : $"is {state}"),
        };
}
