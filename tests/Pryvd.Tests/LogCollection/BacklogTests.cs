using System.Text;
using Pryvd.Guard.Output;
using Pryvd.LogCollection;

namespace Pryvd.Tests.LogCollection;

/// <summary>
/// V3: every line of an instance is sent exactly once. Lines that were deleted before they were sent are reported as lost.
/// </summary>
public sealed class BacklogTests : IDisposable
{
    private static readonly DateTimeOffset _now = new(2026, 1, 31, 12, 0, 0, TimeSpan.Zero);

    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-backlog-").FullName;
    private readonly byte[] _buffer = new byte[Backlog.MaxBatchBytes];
    private string _position = "";
    private int _written;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Lines_come_once_and_in_order_over_rotations_and_restarts()
    {
        var sent = new List<string>();
        for (var round = 0; round < 20; round++)
        {
            Write(lines: 100 + (round * 7), fileBytes: 4_000, files: 1_000);
            sent.AddRange(ReadPending().Lines);
        }

        Assert.Equal(Enumerable.Range(0, _written).Select(number => $"line {number}"), sent);
        Assert.Empty(ReadPending().Lines);
    }

    [Fact]
    public void Lines_that_were_deleted_before_they_were_sent_are_reported_as_missing()
    {
        Write(lines: 10, fileBytes: 4_000, files: 3);
        Assert.False(ReadPending().IsLost);
        Write(lines: 1_000, fileBytes: 4_000, files: 3);
        var (lines, isLost) = ReadPending();

        Assert.True(isLost);
        Assert.Equal($"line {_written - 1}", lines[^1]);
        Write(lines: 1, fileBytes: 4_000, files: 3);
        Assert.False(ReadPending().IsLost);
    }

    [Fact]
    public void A_new_connection_sends_again_what_the_collector_had_not_flushed()
    {
        var backlogs = new Backlogs(_folder, () => false);
        using var log = new InstanceLog(Path.Combine(_folder, "logs", "core", "0"), 4_000, 3);
        List<string> AddAndSend(string text)
        {
            log.Add("stdout", Encoding.UTF8.GetBytes(text), _now);
            log.Flush(_now);
            var backlog = backlogs.Find()[^1];
            var batch = backlog.Next(_buffer)!;
            backlog.Position = batch.After;
            return [.. batch.Lines.Select(line => line.Text.ToStringUtf8())];
        }

        Assert.Equal(["flushed"], AddAndSend("flushed"));
        backlogs.Save();
        Assert.Equal(["in memory"], AddAndSend("in memory"));
        backlogs.Rewind();
        backlogs.Save();

        Assert.Equal(["in memory", "later"], AddAndSend("later"));
    }

    /// <summary>Reads all pending lines, as a newly started sender would.</summary>
    private (List<string> Lines, bool IsLost) ReadPending()
    {
        var backlog = new Backlog(_folder, "core/0") { Position = _position };
        var (lines, isLost) = (new List<string>(), false);
        while (backlog.Next(_buffer) is { } batch)
        {
            lines.AddRange(batch.Lines.Select(line => line.Text.ToStringUtf8()));
            Assert.Equal(batch.Lines.Count, batch.Lines.DistinctBy(line => line.Place).Count());
            isLost |= batch.IsLost;
            backlog.Position = _position = batch.After;
        }

        return (lines, isLost);
    }

    private void Write(int lines, long fileBytes, int files)
    {
        using var log = new InstanceLog(_folder, fileBytes, files);
        for (var i = 0; i < lines; i++, _written++)
        {
            // Each file must start with a different timestamp.
            var time = _now.AddMilliseconds(_written);
            log.Add("stdout", Encoding.UTF8.GetBytes($"line {_written}"), time);
            log.Flush(time);
        }
    }
}
