using System.Diagnostics;
using Google.Protobuf;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Logs;
using Pryvd.Guard.Output;
using Pryvd.Guard.Units;

namespace Pryvd.LogCollection;

/// <summary>The unsent lines of all instances that run as systemd units. The journal is polled every few seconds.</summary>
internal sealed class UnitBacklog(UnitNames names) : IBacklog
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(3);

    private static readonly ByteString OmittedLineText = ByteString.CopyFromUtf8(
        "(line too long for the log collector; read it with 'pryvd logs', or with journalctl on its node)"
    );

    private long _lastPoll;

    public string Name => names.Slice;

    public string Position { get; set; } = "";

    public IBacklog.Batch? Next(byte[] buffer)
    {
        if (_lastPoll != 0 && Stopwatch.GetElapsedTime(_lastPoll) < PollInterval)
        {
            return null;
        }

        var length = Read(buffer);
        var isTooLong = length == buffer.Length && !buffer.Contains((byte)'\n');
        if (isTooLong)
        {
            length = Array.IndexOf(buffer, (byte)'\n', 0, Read(buffer, withFullText: false)) + 1;
        }

        var lines = new List<CollectedLine>();
        var (start, after) = (0, "");
        while (buffer.AsSpan(start, length - start).IndexOf((byte)'\n') is var end and >= 0)
        {
            var (line, cursor, _, unit) = JournalReader.LineOf(buffer.AsSpan(start, end));
            (start, after) = (start + end + 1, cursor);
            lines.Add(
                new CollectedLine
                {
                    TimeMs = line.TimeMs,
                    Instance = names.InstanceOf(unit),
                    Stream = line.Stream,
                    Place = JournalReader.NumberOf(cursor),
                    Text = isTooLong ? OmittedLineText : line.Text,
                }
            );
        }

        // A full buffer means that more lines may be waiting, so poll again at once.
        _lastPoll = length < buffer.Length ? Stopwatch.GetTimestamp() : 0;
        return lines.Count > 0 ? new IBacklog.Batch(lines, start, after) : null;
    }

    public CollectedLine CreateNotice(string text, long nowMs) =>
        new()
        {
            TimeMs = nowMs,
            Stream = InstanceLog.OwnStream,
            Text = ByteString.CopyFromUtf8(text),
        };

    /// <returns>The number of bytes read, or 0 if the journal cannot be read.</returns>
    private int Read(byte[] buffer, bool withFullText = true)
    {
        try
        {
            using var journalctl = JournalReader.Start(
                JournalReader.Arguments($"_SYSTEMD_SLICE={names.Slice}", tail: 0, follow: false, Position, withFullText)
            );
            try
            {
                return journalctl.StandardOutput.BaseStream.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
            }
            finally
            {
                journalctl.Kill();
            }
        }
        catch (DriverException)
        {
            return 0;
        }
    }
}
