using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Pryvd.Hosting;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;

namespace Pryvd.Tests.Hosting;

/// <summary>Requirement V4: logs are JSON with a category.</summary>
public sealed class LogTests
{
    [Fact]
    public void A_JSON_line_has_every_field_and_parses()
    {
        var line = Json(log =>
            log.Error(
                new InvalidOperationException("broken \"thing\"\n"),
                "Node {Node:l} has {Count} {@Where}",
                "n\"1",
                3,
                new { Rack = 7 }
            )
        );

        Assert.Equal("error", line.GetProperty("level").GetString());
        Assert.Equal("operation", line.GetProperty("category").GetString());
        Assert.StartsWith("Node n\"1 has 3", line.GetProperty("message").GetString());
        Assert.Equal("n\"1", line.GetProperty("properties").GetProperty("Node").GetString());
        Assert.Equal(7, line.GetProperty("properties").GetProperty("Where").GetProperty("Rack").GetInt32());
        Assert.Contains("broken \"thing\"", line.GetProperty("exception").GetString());
        Assert.Equal(DateTimeKind.Utc, line.GetProperty("time").GetDateTime().Kind);
    }

    [Fact]
    public void Security_and_audit_entries_have_their_category()
    {
        Assert.Equal("security", Json(log => log.Security("token {Id} refused", "x")).GetProperty("category").GetString());
        var joined = Json(log =>
            log.Write(
                new Joined(1000, "n\"2").ToLogEvent(
                    DateTimeOffset.UnixEpoch,
                    LogEventLevel.Information,
                    LogCategory.AuditProperty
                )
            )
        );
        Assert.Equal(
            """{"time":"1970-01-01T00:00:00.0000000Z","level":"info","category":"audit","message":"uid 1000 joined n\"2","properties":{"Uid":1000}}""",
            joined.GetRawText()
        );
        Assert.False(Json(log => log.Information("nothing else")).TryGetProperty("properties", out _));
    }

    [Fact]
    public void Text_for_a_terminal_is_readable_and_names_the_category()
    {
        Assert.Matches(
            """^\d\d:\d\d:\d\d\.\d{3} warning \[security\] uid 1000 joined "n2"\n$""",
            Render(new TextLineFormatter(colours: false), log => log.Security("uid {Uid} joined {Node}", 1000, "n2"))
        );
        Assert.Matches(
            """^\d\d:\d\d:\d\d\.\d{3} info    \[audit\] uid 1000 joined n2\n$""",
            Render(new TextLineFormatter(colours: false), log =>
                log.Write(
                    new Joined(1000, "n2").ToLogEvent(
                        DateTimeOffset.UnixEpoch,
                        LogEventLevel.Information,
                        LogCategory.AuditProperty
                    )
                )
            )
        );
    }

    [Fact]
    public void An_entry_that_cannot_be_written_leaves_the_others_intact()
    {
        using var output = new MemoryStream();
        var sink = new BackgroundSink(new JsonLineFormatter(), output.Write);
        using (var log = LogSetup.Configure(new(LogEventLevel.Debug)).WriteTo.Sink(sink).CreateLogger())
        {
            log.Information("one");
            log.Write(new Broken().ToLogEvent(DateTimeOffset.UnixEpoch, LogEventLevel.Information, LogCategory.AuditProperty));
            log.Information("two");
        }

        var messages = Encoding
            .UTF8.GetString(output.ToArray())
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonDocument.Parse(line).RootElement.GetProperty("message").GetString());
        Assert.Equal(["one", "two"], messages);
    }

    [Fact]
    public void Logging_never_waits_for_the_output_and_dropped_entries_are_counted()
    {
        const int each = 6_000;
        using var output = new BlockingStream();
        var sink = new BackgroundSink(new TextLineFormatter(colours: false), output.Write);
        using (var log = LogSetup.Configure(new(LogEventLevel.Debug)).WriteTo.Sink(sink).CreateLogger())
        {
            log.Information("first");
            Assert.True(SpinWait.SpinUntil(() => output.IsWriteRequested, TimeSpan.FromSeconds(60)));

            // From here on the sink is blocked in the output and dequeues nothing.
            var filler = new string('x', 4_000);
            for (var number = 0; number < each; number++)
            {
                log.Information("debug {Number} {Filler:l}", number, filler);
                log.Write(
                    new Joined(number, filler).ToLogEvent(
                        DateTimeOffset.UnixEpoch,
                        LogEventLevel.Information,
                        LogCategory.AuditProperty
                    )
                );
            }

            output.Release();
        }

        // Dispose waits only briefly, which may not be enough on a busy machine. The first entry is one write, and all other
        // entries are a second one.
        Assert.True(SpinWait.SpinUntil(() => output.Writes == 2, TimeSpan.FromSeconds(60)));
        var lines = Encoding.UTF8.GetString(output.ToArray()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var debug = lines.Count(line => line.Contains(" debug ", StringComparison.Ordinal));
        var audit = lines.Where(line => line.Contains("[audit]", StringComparison.Ordinal)).ToList();
        Assert.InRange(debug, 1, audit.Count / 2);
        Assert.InRange(audit.Count, 1, each - 1);
        Assert.Equal(
            Enumerable.Range(0, audit.Count),
            audit.Select(line => int.Parse(line.Split("uid ")[1].Split(' ')[0], CultureInfo.InvariantCulture))
        );
        Assert.Contains(
            $" warning {(2 * each) - debug - audit.Count} log entries were dropped because the log output was too slow, "
                + $"including {each - audit.Count} audit or security",
            lines[^1],
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_blocked_output_does_not_block_shutdown()
    {
        var output = new BlockingStream();
        var sink = new BackgroundSink(new TextLineFormatter(colours: false), output.Write);
        var log = LogSetup.Configure(new(LogEventLevel.Debug)).WriteTo.Sink(sink).CreateLogger();
        log.Information("first");
        await Task.Run(log.Dispose).WaitAsync(TimeSpan.FromSeconds(30));

        output.Release();
    }

    [Theory]
    [InlineData("8:123", "socket:[123]", true)]
    [InlineData("8:123", "socket:[124]", false)]
    [InlineData("8:123", "pipe:[123]", false)]
    [InlineData("", "socket:[123]", false)]
    public void Priorities_are_for_the_journal_alone(string journalStream, string standardOutput, bool isFor) =>
        Assert.Equal(isFor, JournalFormatter.IsJournal(journalStream, standardOutput));

    [Fact]
    public void Each_line_for_the_journal_begins_with_its_priority()
    {
        var text = Render(new JournalFormatter(new TextLineFormatter(colours: false)), log =>
        {
            log.Information("one");
            log.Warning("two");
            log.Error(new InvalidOperationException("three\nfour"), "five");
        });

        Assert.Equal(
            "<6> <4> <3> <3> <3>",
            string.Join(' ', text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line[..3]))
        );
    }

    [Fact]
    public void A_line_for_the_journal_has_no_redundant_fields()
    {
        Assert.Equal(
            "<4>port 7411 is slow\n",
            Render(JournalFormatter.Create(LogFormat.Text), log => log.Warning("port {Port} is slow", 7411))
        );
        var line = Render(JournalFormatter.Create(LogFormat.Auto), log =>
            log.ForContext("Rack", "r1").Warning("port {Port} is slow", 7411)
        );
        Assert.Matches(
            """^<4>{"time":"[^"]+","level":"warning","category":"operation","message":"port 7411 is slow","properties":{"Rack":"r1"}}\n$""",
            line
        );
    }

    [Fact]
    public void A_value_cannot_forge_a_line_or_move_the_cursor()
    {
        var text = Render(new TextLineFormatter(colours: false), log => log.Information("name {Name:l}", "x\n12:00 \u001b[2J"));

        Assert.Single(text.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.DoesNotContain('\u001b', text);
        Assert.Single(
            Render(new JsonLineFormatter(), log => log.Information("name {Name}", "x\ny"))
                .Split('\n', StringSplitOptions.RemoveEmptyEntries)
        );
    }

    [Theory]
    [InlineData(LogFormat.Auto, true, typeof(TextLineFormatter))]
    [InlineData(LogFormat.Auto, false, typeof(JsonLineFormatter))]
    [InlineData(LogFormat.Json, true, typeof(JsonLineFormatter))]
    [InlineData(LogFormat.Text, false, typeof(TextLineFormatter))]
    public void The_format_depends_on_the_terminal_unless_it_is_set(LogFormat format, bool isTerminal, Type expected) =>
        Assert.IsType(expected, LogSetup.Formatter(format, isTerminal));

    [Fact]
    public void Microsoft_logging_uses_the_same_sink_and_its_noise_is_filtered()
    {
        var text = Render(new JsonLineFormatter(), log =>
        {
            using var factory = LoggerFactory.Create(builder => builder.UseSerilog(log));
            factory.CreateLogger("Microsoft.AspNetCore.Server.Kestrel").LogInformation("noise");
            factory.CreateLogger("Microsoft.AspNetCore.Server.Kestrel").LogWarning("port {Port} is slow", 7411);
        });

        Assert.DoesNotContain("noise", text);
        Assert.Contains("\"port 7411 is slow\"", text);
        Assert.Contains("\"category\":\"operation\"", text);
    }

    private static JsonElement Json(Action<Serilog.ILogger> write) =>
        JsonDocument.Parse(Render(new JsonLineFormatter(), write)).RootElement;

    private static string Render(ITextFormatter formatter, Action<Serilog.ILogger> write)
    {
        using var output = new StringWriter();
        using var log = LogSetup
            .Configure(new(LogEventLevel.Debug))
            .WriteTo.Sink(new WriterSink(formatter, output))
            .CreateLogger();
        write(log);
        return output.ToString();
    }

    private sealed class Joined(int uid, string node) : CompactLogEntry
    {
        public override string Message => $"uid {uid} joined {node}";

        public override void WriteProperties(TextWriter json) => json.Write($"\"Uid\":{uid}");
    }

    private sealed class Broken : CompactLogEntry
    {
        public override string Message => new('x', 5_000);

        public override void WriteProperties(TextWriter json) => throw new InvalidOperationException();
    }

    /// <summary>A stream whose writes block until it is released.</summary>
    private sealed class BlockingStream : MemoryStream
    {
        private readonly ManualResetEventSlim _released = new();

        private int _writes;

        public bool IsWriteRequested { get; private set; }

        public int Writes => Volatile.Read(ref _writes);

        public void Release() => _released.Set();

        public override void Write(byte[] buffer, int offset, int count)
        {
            IsWriteRequested = true;
            _released.Wait();
            base.Write(buffer, offset, count);
            Interlocked.Increment(ref _writes);
        }

        protected override void Dispose(bool disposing)
        {
            _released.Dispose();
            base.Dispose(disposing);
        }
    }

    private sealed class WriterSink(ITextFormatter formatter, TextWriter output) : ILogEventSink
    {
        public void Emit(LogEvent logEvent) => formatter.Format(logEvent, output);
    }
}
