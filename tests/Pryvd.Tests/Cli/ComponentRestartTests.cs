using Google.Protobuf;
using Pryv.V1;
using Pryvd.Cli;

namespace Pryvd.Tests.Cli;

/// <summary>R5: tests restarting and stopping components from the command line.</summary>
public sealed class ComponentRestartTests : IAsyncLifetime
{
    private const string Broken = "broken";
    private const string Slow = "slow";

    private readonly SortedDictionary<string, Instance> _instances = new(StringComparer.Ordinal);
    private readonly List<string> _toRestart = [];
    private readonly Lock _gate = new();
    private bool _isPaused;
    private bool _isStopped;
    private FakeDaemon _daemon = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _daemon.DisposeAsync();

    [Fact]
    public async Task R5_a_restart_shows_its_progress_until_it_is_complete()
    {
        await Running("healthy", "healthy", "unhealthy");
        var run = await CliRun.RunAsync(_daemon, "component", "restart", "core");

        Assert.Equal(
            ("core", "restart_in_turn"),
            Assert.Single(_daemon.RequestsOf<ChangeComponentRequest>().Select(request => (request.Target, request.Change)))
        );
        Assert.Equal(
            "note: The 3 running instances of core restart one after the other, each after the previous one is healthy.\n",
            run.Error.ToString()
        );
        Assert.Equal(
            """
            core/0  n0  healthy
            core/1  n1  healthy
            core/2  n2  unhealthy
            core/2  n2  starting
            core/2  n2  healthy
            core/0  n0  starting
            core/0  n0  healthy
            core/1  n1  starting
            core/1  n1  healthy
            3 of 3 instances of core restarted and healthy.

            """,
            run.Out.ToString()
        );
        Assert.Equal(ExitCode.Done, run.ExitCode);
    }

    [Fact]
    public async Task With_json_output_a_restart_prints_only_the_write_reply()
    {
        await Running("healthy", "healthy");
        var run = new CliRun(_daemon) { CanPrompt = true, OutIsTerminal = true };
        Assert.Equal(ExitCode.Done, await run.ExecuteAsync(["component", "restart", "core", "-o", "json"]));
        Assert.Equal(("{\n  \"index\": 1\n}\n", ""), (run.Out.ToString(), run.Error.ToString()));
    }

    [Fact]
    public async Task R5_the_first_instance_that_does_not_get_healthy_halts_the_restart()
    {
        await Running("healthy", "healthy", "healthy", "healthy");
        _instances["core/1"].Detail = Broken;
        var run = await CliRun.RunAsync(_daemon, "component", "restart", "core");

        Assert.Equal(["core/2", "core/3"], _toRestart);
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.EndsWith(
            """
            error: The restart of core is halted, because core/1 is crash_loop on n1 (broken).
            hint: 'pryvd explain core/1' shows why. The others restart when this one is healthy. To pause the restart, run 'pryvd component pause core'

            """,
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task R5_the_timeout_limits_how_long_an_instance_may_take_to_become_healthy()
    {
        await Running("healthy", "healthy");
        _instances["core/0"].Detail = Slow;
        var run = await CliRun.RunAsync(_daemon, "component", "restart", "core", "--timeout", "3s");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(
            "error: The restart of core is halted, because after 3 s core/0 is pending on n0 (slow). 1 of 2 instances have restarted.\n",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Instances_that_do_not_run_are_skipped_and_named()
    {
        await Running("healthy", "unknown", "healthy", "healthy");
        _instances["core/1"].Detail = "node n1 is dead; it last reported healthy";
        _instances["core/2"].Wanted = false;
        var run = await CliRun.RunAsync(_daemon, "component", "restart", "core");

        Assert.True(run.ExitCode == ExitCode.Done, run.Error.ToString());
        Assert.EndsWith(
            "note: core/1 is skipped: node n1 is dead; it last reported healthy.\nnote: core/2 is skipped: it is stopped.\n",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
        Assert.EndsWith("2 of 4 instances of core restarted and healthy.\n", run.Out.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_last_instance_that_runs_restarts_alone_and_the_one_on_a_dead_node_is_named()
    {
        await Running("healthy", "unknown");
        _instances["core/1"].Detail = "node n1 is dead; it last reported healthy";
        var run = await CliRun.RunAsync(_daemon, "component", "restart", "core");
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Equal(
            "note: The only running instance of core restarts. The component is unavailable meanwhile.\n"
                + "note: core/1 is skipped: node n1 is dead; it last reported healthy.\n",
            run.Error.ToString()
        );
    }

    [Fact]
    public async Task R5_a_restart_continues_after_Ctrl_C_and_can_be_paused()
    {
        await Running("healthy", "healthy", "healthy");
        _instances["core/1"].Detail = Slow;
        using var stop = new CancellationTokenSource();
        var run = new CliRun(_daemon);
        var running = run.ExecuteAsync(["component", "restart", "core"], stop.Token);
        await run.Out.WaitForAsync("core/1  n1  pending");
        await stop.CancelAsync();
        Assert.Equal(ExitCode.Interrupted, await running);
        Assert.Contains(
            "note: the change continues in the cluster; 'pryvd component pause core' pauses it.",
            run.Error.ToString(),
            StringComparison.Ordinal
        );

        _isPaused = true;
        var paused = await CliRun.RunAsync(_daemon, "component", "restart", "core");
        Assert.Equal(ExitCode.Failed, paused.ExitCode);
        Assert.Contains("error: The restart of core is paused: ", paused.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "restart core --all-at-once",
        2,
        "All 2 running instances of core restart at the same time. The component is unavailable meanwhile."
    )]
    [InlineData("restart core", 1, "The only running instance of core restarts. The component is unavailable meanwhile.")]
    [InlineData(
        "stop core",
        1,
        "The only instance of core stops. The component is unavailable until 'pryvd component start core'."
    )]
    [InlineData("stop core", 2, "All 2 instances of core stop. The component is unavailable until 'pryvd component start core'.")]
    public async Task An_outage_of_a_whole_component_is_announced_and_needs_confirmation_only_on_a_terminal(
        string line,
        int instances,
        string expected
    )
    {
        await Running([.. Enumerable.Repeat("healthy", instances)]);
        string[] arguments = ["component", .. line.Split(' ')];
        var no = new CliRun(_daemon) { CanPrompt = true, OutIsTerminal = true }.WithInput("n\n");
        Assert.Equal(ExitCode.Failed, await no.ExecuteAsync(arguments));
        Assert.StartsWith($"{expected}\nContinue? [y/N] ", no.Error.ToString(), StringComparison.Ordinal);
        Assert.Empty(_daemon.RequestsOf<ChangeComponentRequest>());

        var script = await CliRun.RunAsync(_daemon, arguments);
        Assert.Equal((ExitCode.Done, $"note: {expected}\n"), (script.ExitCode, script.Error.ToString()));
        var confirmed = new CliRun(_daemon) { CanPrompt = true, OutIsTerminal = true };
        Assert.Equal(
            (ExitCode.Done, $"note: {expected}\n"),
            (await confirmed.ExecuteAsync([.. arguments, "--yes"]), confirmed.Error.ToString())
        );
        Assert.All(_daemon.RequestsOf<ChangeComponentRequest>(), request =>
            Assert.Equal(("core", arguments[1]), (request.Target, request.Change))
        );
        Assert.Equal(2, _daemon.RequestsOf<ChangeComponentRequest>().Count);
    }

    [Theory]
    [InlineData("core")]
    [InlineData("core/0")]
    public async Task A_restart_fails_if_the_only_instance_stays_down(string target)
    {
        await Running("healthy");
        _instances["core/0"].Detail = Broken;

        var run = await CliRun.RunAsync(_daemon, "component", "restart", target);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("core was restarted, but core/0 is crash_loop", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_restart_of_a_stopped_component_says_how_to_start_it()
    {
        await Running("stopped");
        _daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = new Component { Name = "core", Stopped = true },
        });
        var run = await CliRun.RunAsync(_daemon, "component", "restart", "core");
        Assert.Equal(
            (ExitCode.Done, "core is stopped, so nothing was restarted; 'pryvd component start core' starts it.\n"),
            (run.ExitCode, run.Out.ToString())
        );
    }

    [Fact]
    public async Task A_restart_on_an_unreachable_node_is_not_reported_as_in_progress()
    {
        await Running("healthy", "unknown");
        Assert.StartsWith(
            "core/0 is being restarted; ",
            (await CliRun.RunAsync(_daemon, "component", "restart", "core/0")).Out.ToString(),
            StringComparison.Ordinal
        );
        _instances["core/0"].Outdated = false;
        Assert.StartsWith(
            "core/1 is unreachable; the project restarts when its node is back",
            (await CliRun.RunAsync(_daemon, "component", "restart", "core/1")).Out.ToString(),
            StringComparison.Ordinal
        );
        Assert.Equal(["core/0", "core/1"], Restarted);
    }

    private IEnumerable<string> Restarted => _daemon.RequestsOf<ChangeComponentRequest>().Select(request => request.Target);

    /// <summary>Starts a fake daemon with a component whose instances go through a restart step by step.</summary>
    private async Task Running(params string[] states)
    {
        _daemon = await FakeDaemon.Started();
        foreach (var (state, number) in states.Select((state, number) => (state, number)))
        {
            _instances[$"core/{number}"] = new Instance
            {
                Id = $"core/{number}",
                Node = $"n{number}",
                State = state,
                Wanted = true,
                SpecVersion = 1,
                Home = "wait",
            };
        }

        _daemon.On<ChangeComponentRequest>(request =>
            Reply(() =>
            {
                _isStopped |= request.Change == "stop";
                if (request.Target.Contains('/', StringComparison.Ordinal))
                {
                    _instances[request.Target].Outdated = true;
                }
                else if (request.Change == "restart")
                {
                    _instances.Values.Where(instance => instance.Wanted).ToList().ForEach(instance => instance.Outdated = true);
                }
                else if (request.Change == "restart_in_turn")
                {
                    _toRestart.AddRange(
                        _instances
                            .Values.Where(instance => instance is { Wanted: true, State: not "unknown" })
                            .OrderBy(instance => instance.State == "healthy")
                            .Select(instance => instance.Id)
                    );
                }
            })
        );
        _daemon.On<GetComponentRequest>(_ => new GetComponentReply { Component = ReadAndAdvance() });
        _daemon.OnStream<WatchComponentsRequest>(
            async (_, write, stop) =>
            {
                for (Component? sent = null, now = ReadAndAdvance(); !now.Equals(sent); (sent, now) = (now, ReadAndAdvance()))
                {
                    await write(new ComponentNews { Component = now });
                    await (sent is null ? write(new ComponentNews { Synced = true }) : Task.CompletedTask);
                }

                await Task.Delay(Timeout.Infinite, stop);
            }
        );
    }

    /// <summary>Returns the current state of the component, and then advances it by one step.</summary>
    private Component ReadAndAdvance()
    {
        lock (_gate)
        {
            var component = new Component
            {
                Name = "core",
                Stopped = _isStopped,
                Instances = { _instances.Values.Select(instance => instance.Clone()) },
                Update = Update(),
            };
            component
                .Instances.Where(instance => instance is { Wanted: true } and ({ Outdated: true } or { State: not "healthy" }))
                .ToList()
                .ForEach(instance => instance.Missing = $"is {instance.State} on {instance.Node} ({instance.Detail})");
            _instances.Values.ToList().ForEach(Step);
            if (
                _toRestart.Count > 0
                && !_isPaused
                && _instances.Values.All(instance =>
                    _toRestart.Contains(instance.Id) || instance is { Outdated: false, State: "healthy" or "unknown" }
                )
            )
            {
                _instances[_toRestart[0]].Outdated = true;
                _toRestart.RemoveAt(0);
            }

            return component;
        }
    }

    /// <summary>Returns the update status as the cluster would report it.</summary>
    private ComponentUpdate? Update()
    {
        var (all, broken) = (
            _instances.Values.Count(instance => instance is { Wanted: true, State: not "unknown" }),
            _instances.Values.FirstOrDefault(instance => instance.State == "crash_loop")
        );
        var unpausedState = broken is null ? "restarting" : "halted";
        return _toRestart.Count == 0
            ? null
            : new ComponentUpdate
            {
                State = _isPaused ? "paused" : unpausedState,
                Detail = broken is null
                    ? $"{all - _toRestart.Count} of {all} instances have restarted"
                    : $"{broken.Id} is crash_loop: {Broken}",
            };
    }

    private static void Step(Instance instance) =>
        (instance.Outdated, instance.State) = instance switch
        {
            { Outdated: true, State: "unknown" } => (false, "unknown"),
            { Outdated: true, Detail: Broken } => (false, "crash_loop"),
            { Outdated: true, Detail: Slow } => (false, "pending"),
            { Outdated: true } => (false, "starting"),
            { State: "starting" } => (false, "healthy"),
            _ => (false, instance.State),
        };

    private IMessage Reply(Action change)
    {
        lock (_gate)
        {
            change();
            return new WriteReply { Index = _daemon.RequestsOf<ChangeComponentRequest>().Count };
        }
    }
}
