using System.Text;
using Google.Protobuf;
using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Guard.Output;
using Pryvd.Model;

namespace Pryvd.Tests.Cli;

/// <summary>V5: tests how the CLI shows the output of instances.</summary>
public sealed class LogsVerbTests
{
    [Fact]
    public async Task The_last_output_is_that_of_the_last_run_that_wrote_something_and_says_when_a_later_one_did_not()
    {
        await using var daemon = await FakeDaemon.Started();
        var ended = new Instance
        {
            Id = "web/1",
            Node = "n1",
            State = "crash_loop",
            Detail = "exit code 1",
        };
        daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = new Component { Name = "web", Instances = { ended } },
        });
        string[] written = ["of old", "!", "of now", "more", "!"];
        daemon.OnStream<ReadLogsRequest>(
            (_, write, _) =>
                write(
                    new LogLines
                    {
                        Lines =
                        {
                            written.Select(text => new LogLine
                            {
                                Stream = text == "!" ? InstanceLog.OwnStream : "stdout",
                                Text = ByteString.CopyFromUtf8(text == "!" ? LogNotices.StartsAgain : text),
                            }),
                        },
                    }
                )
        );
        var run = await CliRun.RunAsync(daemon, "component", "show", "web");
        Assert.EndsWith(
            "shows more:\n  of now\n  more\n  [pryvd: starts again, and has written nothing since]\n",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Only_the_output_of_unhealthy_parts_is_shown()
    {
        await using var daemon = await FakeDaemon.Started();
        var wiki = new Instance
        {
            Id = "wiki/0",
            Node = "n1",
            State = "crash_loop",
            Parts = { "web", "db", "cache" },
        };
        daemon.On<ExplainInstanceRequest>(_ => new ExplainInstanceReply { Instance = wiki });
        daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = new(),
            FailedLogs = { "wiki/0/db", "wiki/1/web" },
        });
        await CliRun.RunAsync(daemon, "component", "explain", "wiki/0");
        Assert.Equal(["wiki/0/db"], daemon.RequestsOf<ReadLogsRequest>().Select(request => request.Instance));
    }

    [Theory]
    [InlineData("starting", "  of old\n  [pryvd: starts again]\n  of now\n")]
    [InlineData("unhealthy", "  of now\n")]
    [InlineData("healthy", null)]
    public async Task Explain_shows_the_output_of_an_unhealthy_instance_and_between_crashes_that_of_the_previous_run(
        string state,
        string? shown
    )
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ExplainInstanceRequest>(_ => new ExplainInstanceReply
        {
            Instance = new Instance
            {
                Id = "web/1",
                Node = "n1",
                State = state,
            },
        });
        daemon.OnStream<ReadLogsRequest>(
            (_, write, _) =>
                write(
                    new LogLines
                    {
                        Lines =
                        {
                            new[] { "of old", LogNotices.StartsAgain, "of now" }.Select(text => new LogLine
                            {
                                Stream = text == LogNotices.StartsAgain ? InstanceLog.OwnStream : "stdout",
                                Text = ByteString.CopyFromUtf8(text),
                            }),
                        },
                    }
                )
        );
        var output = (await CliRun.RunAsync(daemon, "component", "explain", "web/1")).Out.ToString();
        Assert.Equal(shown, output.Split("last output of web/1; 'pryvd logs web/1' shows more:\n").ElementAtOrDefault(1));
    }

    [Theory]
    [InlineData("--since", "2 minutes ago\n")]
    [InlineData("--until", "30 minutes ago\n")]
    public async Task Since_and_until_select_exactly_the_lines_of_their_time_range(string flag, string shown)
    {
        await using var daemon = await FakeDaemon.Started();
        var now = DateTimeOffset.UtcNow;
        daemon.OnStream<ReadLogsRequest>(
            (_, write, _) =>
                write(
                    new LogLines
                    {
                        Lines =
                        {
                            new[] { 30, 2 }.Select(age => new LogLine
                            {
                                TimeMs = now.AddMinutes(-age).ToUnixTimeMilliseconds(),
                                Stream = "stdout",
                                Text = ByteString.CopyFromUtf8($"{age} minutes ago"),
                            }),
                        },
                    }
                )
        );
        Assert.Equal(shown, (await CliRun.RunAsync(daemon, "logs", "core/0", flag, "10m")).Out.ToString());
        Assert.Equal(0, daemon.RequestsOf<ReadLogsRequest>()[0].Tail);
    }

    [Fact]
    public async Task V5_logs_of_a_component_are_in_the_order_of_their_times()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = new Component
            {
                Name = "web",
                Instances =
                {
                    new Instance { Id = "web/0" },
                    new Instance { Id = "web/1" },
                },
            },
        });
        daemon.OnStream<ReadLogsRequest>(
            (request, write, _) =>
                write(
                    new LogLines
                    {
                        Lines =
                        {
                            (request.Instance == "web/0" ? new[] { 1, 4, 0 } : [2, 3, 5]).Select(time => new LogLine
                            {
                                TimeMs = time,
                                Stream = "stdout",
                                Text = ByteString.CopyFromUtf8($"{time}"),
                            }),
                        },
                    }
                )
        );
        var run = await CliRun.RunAsync(daemon, "logs", "web", "-n", "3");
        Assert.Equal("web/0  1\nweb/1  2\nweb/1  3\nweb/0  4\nweb/0  0\nweb/1  5\n", run.Out.ToString());
    }

    [Theory]
    [InlineData(true, "core/0  \ufffd\tb\\u001b[2J\ncore/1  \ufffd\tb\\u001b[2J\n")]
    [InlineData(false, "core/0  \u00e4\tb\u001b[2J\ncore/1  \u00e4\tb\u001b[2J\n")]
    public async Task V5_logs_of_a_component_cover_all_instances_and_reach_a_pipe_unchanged(bool isTerminal, string shown)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = new Component
            {
                Name = "core",
                Instances =
                {
                    new Instance { Id = "core/0" },
                    new Instance { Id = "core/1" },
                },
            },
        });
        var line = new LogLine { Stream = "stdout", Text = ByteString.CopyFrom("\u00e4\tb\u001b[2J", Encoding.Latin1) };
        daemon.OnStream<ReadLogsRequest>((_, write, _) => write(new LogLines { Lines = { line } }));
        var run = new CliRun(daemon) { OutIsTerminal = isTerminal, Pipe = isTerminal ? null : new MemoryStream() };
        await run.ExecuteAsync(["logs", "core"]);

        Assert.Equal(shown, isTerminal ? run.Out.ToString() : Encoding.Latin1.GetString(run.Pipe!.ToArray()));
        Assert.Equal(["core/0", "core/1"], daemon.RequestsOf<ReadLogsRequest>().Select(request => request.Instance));
    }

    [Fact]
    public async Task V5_followed_logs_of_a_component_include_new_instances()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetComponentRequest>(_ => new GetComponentReply { Component = new Component { Name = "core" } });
        daemon.OnStream<WatchInstancesRequest>(
            async (_, write, stop) =>
            {
                await write(new InstanceChange { Instance = new Instance { Id = "core/0" } });
                await write(new InstanceChange { Synced = true });
                await write(new InstanceChange { Instance = new Instance { Id = "core/1" } });
                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        daemon.OnStream<ReadLogsRequest>(
            async (request, write, stop) =>
            {
                await write(
                    new LogLines
                    {
                        Lines =
                        {
                            new LogLine { Stream = "stdout", Text = ByteString.CopyFromUtf8("up") },
                        },
                        Position = "x",
                    }
                );
                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        using var stop = new CancellationTokenSource();
        var run = new CliRun(daemon);
        var running = run.ExecuteAsync(["logs", "core", "-f"], stop.Token);
        await run.Out.WaitForAsync("core/0  up");
        await run.Out.WaitForAsync("core/1  up");
        await stop.CancelAsync();
        Assert.Equal(ExitCode.Interrupted, await running);
    }
}
