using System.Diagnostics;
using Google.Protobuf;
using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Logs;
using Pryvd.Guard.Output;
using Pryvd.Guard.Units;

namespace Pryvd.Collecting;

/// <summary>The unsent lines of all instances that run as systemd units. The journal is polled every few seconds.</summary>
internal sealed class UnitBacklog(UnitNames names) : IBacklog
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(3);

    private static readonly ByteString LeftOut = ByteString.CopyFromUtf8("(line too long for the collector; 'pryvd logs' and journalctl show it on its node)");

    private long _asked;

    public string Name => names.Slice;

    public string Position { get; set; } = "";

    public IBacklog.Batch? Next(byte[] buffer)
    {
        if (_asked != 0 && Stopwatch.GetElapsedTime(_asked) < Pace)
        {
            return null;
        }

        var length = Read(buffer);
        var isTooLong = length == buffer.Length && !buffer.Contains((byte)'\n');
        if (isTooLong)
        {
            length = Array.IndexOf(buffer, (byte)'\n', 0, Read(buffer, isWhole: false)) + 1;
        }

        var lines = new List<CollectedLine>();
        var (begin, after) = (0, "");
        while (buffer.AsSpan(begin, length - begin).IndexOf((byte)'\n') is var end and >= 0)
        {
            var (line, cursor, _, unit) = JournalReader.LineOf(buffer.AsSpan(begin, end));
            (begin, after) = (begin + end + 1, cursor);
            lines.Add(new CollectedLine { TimeMs = line.TimeMs, Instance = names.InstanceOf(unit), Stream = line.Stream, Place = JournalReader.NumberOf(cursor), Text = isTooLong ? LeftOut : line.Text });
        }

        // A full buffer means that more lines may be waiting, so poll again at once.
        _asked = length < buffer.Length ? Stopwatch.GetTimestamp() : 0;
        return lines.Count > 0 ? new IBacklog.Batch(lines, begin, after) : null;
    }

    public CollectedLine Word(string text, long nowMs) => new() { TimeMs = nowMs, Stream = InstanceLog.OwnStream, Text = ByteString.CopyFromUtf8(text) };

    /// <returns>The number of bytes read, or 0 if the journal cannot be read.</returns>
    private int Read(byte[] buffer, bool isWhole = true)
    {
        try
        {
            using var journalctl = JournalReader.Start(JournalReader.Arguments($"_SYSTEMD_SLICE={names.Slice}", tail: 0, follow: false, Position, isWhole));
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
