using System.Globalization;
using Google.Protobuf;
using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Cli;

/// <summary>V5: every --since option accepts a duration or an event position.</summary>
public sealed class SinceTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    [Fact]
    public async Task Events_since_a_duration_are_those_within_it()
    {
        await using var daemon = await Daemon();
        var run = await CliRun.RunAsync(daemon, "event", "list", "--since", "10m");
        Assert.DoesNotContain("1:8:1", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Matches("1:9:1 .* root@n1", run.Out.ToString());
        Assert.Equal("", daemon.RequestsOf<ListEventsRequest>()[0].Since);
    }

    [Theory]
    [InlineData("event watch --since 10m", "1:8:1")]
    [InlineData("event watch --since 2h", "1:8:0")]
    [InlineData("event watch --since 1:3:2", "1:3:2")]
    [InlineData("node watch --since 10m", "1:8:1")]
    [InlineData("var watch --since 10m", "1:8:1")]
    public async Task A_watch_since_a_duration_starts_after_the_last_older_event(string line, string position)
    {
        await using var daemon = await Daemon();
        using var stop = new CancellationTokenSource();
        var running = new CliRun(daemon).ExecuteAsync(line.Split(' '), stop.Token);
        var positions = daemon.Requests.Select(request =>
            request switch
            {
                WatchEventsRequest events => events.Since,
                WatchNodesRequest nodes => nodes.Since,
                WatchVarsRequest vars => vars.Since,
                _ => null,
            }
        );
        await Within.UntilAsync(() => running.IsCompleted || positions.OfType<string>().Any());
        await stop.CancelAsync();
        await running.WaitAsync(Within.DefaultTimeout);
        Assert.Equal(position, positions.OfType<string>().First());
    }

    [Fact]
    public async Task Logs_since_an_event_begin_at_its_time()
    {
        await using var daemon = await Daemon();
        daemon.OnStream<ReadLogsRequest>(
            (_, write, _) =>
                write(
                    new LogLines
                    {
                        Lines =
                        {
                            new[] { 30, 2 }.Select(age => new LogLine
                            {
                                TimeMs = Now.AddMinutes(-age).ToUnixTimeMilliseconds(),
                                Stream = "stdout",
                                Text = ByteString.CopyFromUtf8($"{age} minutes ago"),
                            }),
                        },
                    }
                )
        );
        Assert.Equal("2 minutes ago\n", (await CliRun.RunAsync(daemon, "logs", "core/0", "--since", "1:9:1")).Out.ToString());
        Assert.Equal("1:9:0", daemon.RequestsOf<ListEventsRequest>()[0].Since);
    }

    /// <summary>These are the formats that journalctl accepts.</summary>
    [Theory]
    [InlineData("2026-12-21 14:00", "2026-12-21T13:00:00Z")]
    [InlineData("2026-12-21 14:00:30", "2026-12-21T13:00:30Z")]
    [InlineData("2026-07-01", "2026-06-30T22:00:00Z")]
    [InlineData("2026-12-21T14:00:00Z", "2026-12-21T14:00:00Z")]
    [InlineData("2026-12-21T14:00:00-05:00", "2026-12-21T19:00:00Z")]
    [InlineData("09:30", "2026-12-22T08:30:00Z")]
    [InlineData("today", "2026-12-21T23:00:00Z")]
    [InlineData("yesterday", "2026-12-20T23:00:00Z")]
    [InlineData("@1797861600", "2026-12-21T14:00:00Z")]
    [InlineData("10m", "2026-12-22T11:50:00Z")]
    [InlineData("-1h30m", "2026-12-22T10:30:00Z")]
    [InlineData("1:120:0", null)]
    [InlineData("2026-13-01", null)]
    [InlineData("soon", null)]
    public void Times_are_parsed_as_by_journalctl(string text, string? expected)
    {
        var isValid = TimestampText.TryParse(
            text,
            DateTimeOffset.Parse("2026-12-22T12:00:00Z", CultureInfo.InvariantCulture),
            TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin"),
            out var found
        );

        Assert.Equal(
            expected,
            isValid ? found.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture) : null
        );
    }

    private static async Task<FakeDaemon> Daemon()
    {
        var daemon = await FakeDaemon.Started();
        Event[] events = [Happened("1:8:1", 60), Happened("1:9:1", 5)];
        return daemon.On<ListEventsRequest>(request => new ListEventsReply
        {
            Events =
            {
                events
                    .Where(one => request.Since.Length == 0 || string.CompareOrdinal(one.Position, request.Since) > 0)
                    .Take(request.Limit),
            },
        });
    }

    private static Event Happened(string position, int minutesAgo) =>
        new()
        {
            Position = position,
            Kind = "changed",
            Subject = "component/core",
            Actor = "0@n1",
            TimeMs = Now.AddMinutes(-minutesAgo).ToUnixTimeMilliseconds(),
        };
}
