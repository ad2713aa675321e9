using System.Text;
using Pryv.V1;
using Pryvd.Agent.Logs;
using Pryvd.Guard.Output;

namespace Pryvd.Tests.Agent.Logs;

/// <summary>The output of an instance is read completely and in order, even while it is being written and rotated (V5).</summary>
public sealed class LogReaderTests : IDisposable
{
    private static readonly DateTimeOffset _now = new(2026, 1, 31, 12, 0, 0, TimeSpan.Zero);

    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-logs-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(0, 1000)]
    [InlineData(1, 1)]
    [InlineData(7, 7)]
    [InlineData(999, 999)]
    [InlineData(1000, 1000)]
    [InlineData(5000, 1000)]
    public async Task The_tail_spans_all_files(int tail, int expected)
    {
        Write(0, 1000, files: 100);

        Assert.Equal(Enumerable.Range(1000 - expected, expected), (await ReadAsync(tail)).Select(Number));
    }

    [Fact]
    public async Task A_line_has_its_time_and_its_stream()
    {
        Write(0, 1, files: 2);
        var line = Assert.Single(await ReadAsync(0));

        Assert.Equal((_now.ToUnixTimeMilliseconds(), "stdout", "line 0"), (line.TimeMs, line.Stream, line.Text.ToStringUtf8()));
    }

    [Theory]
    [InlineData("")]
    [InlineData("no such line")]
    [InlineData("2026-01-31T12:00:00.000Z")]
    [InlineData("2026-01-31T12:00:00.000Z stdout")]
    public void A_line_that_the_guard_did_not_write_is_shown_unchanged(string text)
    {
        var line = LogReader.LineOf(Encoding.UTF8.GetBytes(text));

        Assert.Equal((0L, text), (line.TimeMs, line.Text.ToStringUtf8()));
    }

    [Fact]
    public async Task A_missing_folder_has_no_lines() =>
        Assert.Empty(await Collect(new LogReader(Path.Combine(_folder, "none"), TimeProvider.System), 10));

    [Fact]
    public async Task Following_misses_nothing_over_many_rotations()
    {
        const int count = 5000;
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var writing = Task.Run(() => Write(0, count, files: 1000, linesPerFlush: 50), timeout.Token);
        var received = new List<int>();
        await foreach (
            var lines in new LogReader(_folder, TimeProvider.System).ReadAsync(0, follow: true, after: null, timeout.Token)
        )
        {
            received.AddRange(lines.Lines.Select(Number));
            if (received.Count >= count)
            {
                break;
            }
        }

        await writing;
        Assert.Equal(Enumerable.Range(0, count), received);
    }

    [Fact]
    public async Task A_reader_that_follows_the_tail_and_falls_far_behind_skips_to_the_end()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        Write(0, 10, files: 2);
        var received = new List<LogLine>();
        await foreach (
            var lines in new LogReader(_folder, TimeProvider.System).ReadAsync(5, follow: true, after: null, timeout.Token)
        )
        {
            if (received.Count == 0)
            {
                using var log = new InstanceLog(_folder, 64 << 20, 2);
                for (var number = 10; number < 40_010; number++)
                {
                    log.Add("stdout", Encoding.UTF8.GetBytes($"line {number} {new string('x', 1_000)}"), _now);
                }

                log.Flush(_now);
            }

            received.AddRange(lines.Lines);
            if (received[^1].Stream == "stdout" && Number(received[^1]) == 40_009)
            {
                break;
            }
        }

        Assert.Contains(
            "were skipped here",
            Assert.Single(received, line => line.Stream == "pryvd").Text.ToStringUtf8(),
            StringComparison.Ordinal
        );
        Assert.InRange(received.Count, 10, 1_000);
    }

    [Fact]
    public async Task Resuming_from_a_position_neither_misses_nor_repeats_lines()
    {
        var received = new List<int>();
        OutputPosition? after = null;
        for (var round = 0; round < 40; round++)
        {
            Write(round * 25, 25, files: 1000);
            await foreach (
                var lines in new LogReader(_folder, TimeProvider.System).ReadAsync(
                    0,
                    follow: false,
                    after,
                    CancellationToken.None
                )
            )
            {
                received.AddRange(lines.Lines.Select(Number));
                Assert.True(OutputPosition.TryParse(lines.Position, out after));
                break;
            }
        }

        await foreach (
            var lines in new LogReader(_folder, TimeProvider.System).ReadAsync(0, follow: false, after, CancellationToken.None)
        )
        {
            received.AddRange(lines.Lines.Select(Number));
        }

        Assert.Equal(Enumerable.Range(0, 1000), received);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(1)]
    public async Task Lines_lost_to_rotation_after_a_position_are_reported(int files)
    {
        Write(0, 10, files);
        OutputPosition? after = null;
        await foreach (
            var lines in new LogReader(_folder, TimeProvider.System).ReadAsync(
                0,
                follow: false,
                after: null,
                CancellationToken.None
            )
        )
        {
            Assert.True(OutputPosition.TryParse(lines.Position, out after));
        }

        Write(10, 990, files, secondsLater: 1);
        var all = new List<LogLine>();
        await foreach (
            var lines in new LogReader(_folder, TimeProvider.System).ReadAsync(0, follow: false, after, CancellationToken.None)
        )
        {
            all.AddRange(lines.Lines);
        }

        Assert.Equal("pryvd", all[0].Stream);
        Assert.Contains("log rotation", all[0].Text.ToStringUtf8(), StringComparison.Ordinal);
        Assert.Equal(Enumerable.Range(1000 - (all.Count - 1), all.Count - 1), all.Skip(1).Select(Number));
    }

    [Theory]
    [InlineData("")]
    [InlineData("1")]
    [InlineData("1@2")]
    [InlineData("0@2@head")]
    [InlineData("1@-2@head")]
    [InlineData("s=0;i=1;b=2")]
    public void An_invalid_position_is_rejected(string text) => Assert.False(OutputPosition.TryParse(text, out _));

    [Fact]
    public void Lines_that_cannot_be_written_are_counted_and_reported_later()
    {
        var blocked = Path.Combine(_folder, "blocked");
        File.WriteAllText(blocked, "");
        using var log = new InstanceLog(Path.Combine(blocked, "logs"), 1 << 20, 2);
        for (var line = 0; line < 3; line++)
        {
            log.Add("stdout", "lost"u8, _now);
        }

        log.Flush(_now);
        Assert.True(log.HasUnreportedLoss);
        File.Delete(blocked);
        log.Add("stdout", "kept"u8, _now);
        log.Flush(_now);

        var lines = File.ReadAllLines(LogFolder.CurrentOf(Path.Combine(blocked, "logs")));
        Assert.False(log.HasUnreportedLoss);
        Assert.Equal(2, lines.Length);
        Assert.Contains("pryvd 3 lines lost before this: ", lines[0], StringComparison.Ordinal);
        Assert.EndsWith("stdout kept", lines[1], StringComparison.Ordinal);
    }

    private static int Number(LogLine line) => int.Parse(line.Text.ToStringUtf8().Split(' ')[1]);

    private static async Task<List<LogLine>> Collect(LogReader reader, int tail)
    {
        var all = new List<LogLine>();
        await foreach (var lines in reader.ReadAsync(tail, follow: false, after: null, CancellationToken.None))
        {
            all.AddRange(lines.Lines);
        }

        return all;
    }

    private Task<List<LogLine>> ReadAsync(int tail) => Collect(new LogReader(_folder, TimeProvider.System), tail);

    private void Write(int first, int count, int files, int linesPerFlush = 1, int secondsLater = 0)
    {
        using var log = new InstanceLog(_folder, 4 << 10, files);
        for (var number = first; number < first + count; number++)
        {
            log.Add("stdout", Encoding.UTF8.GetBytes($"line {number}"), _now.AddSeconds(secondsLater));
            if ((number + 1) % linesPerFlush == 0)
            {
                log.Flush(_now);
            }
        }

        log.Flush(_now);
    }
}
