using Google.Protobuf;
using Pryv.V1;
using Pryvd.Agent.Logs;
using Pryvd.Guard.Output;
using Pryvd.Hosting;

namespace Pryvd.LogCollection;

/// <summary>
/// The unsent log lines of one instance or of the daemon, read from its log files starting at a saved position.
/// </summary>
/// <param name="folder">The folder that contains the log files.</param>
/// <param name="instance">The id of the instance that writes the log, or empty for the daemon's own log.</param>
internal sealed class Backlog(string folder, string instance) : IBacklog
{
    public const int MaxBatchBytes = 256 << 10;

    /// <summary>
    /// Size and modification time of the current log file when it was last sent completely. If both are unchanged, a poll needs
    /// only one stat call.
    /// </summary>
    private (long Length, DateTime Time)? _lastDrained;

    public string Name => instance.Length > 0 ? instance : Path.GetFileName(folder);

    public string Position { get; set; } = "";

    public IBacklog.Batch? Next(byte[] buffer)
    {
        var current = new FileInfo(LogFolder.CurrentOf(folder));
        var now = current.Exists ? (current.Length, current.LastWriteTimeUtc) : (0L, default);
        if (now == _lastDrained)
        {
            return null;
        }

        using var cursor = new OutputCursor(folder, OutputPosition.TryParse(Position, out var position) ? position : null);
        var lines = new List<CollectedLine>();
        if (cursor.Next(buffer, (text, end) => lines.Add(ParseLine(text, end))) is var (bytes, after))
        {
            return new IBacklog.Batch(lines, bytes, after.ToString(), cursor.IsLost);
        }

        _lastDrained = now;
        return null;
    }

    private CollectedLine ParseLine(ReadOnlySpan<byte> text, long offset)
    {
        var line = LogReader.LineOf(text);
        var isDaemon = instance.Length == 0;
        var category = "";
        if (isDaemon)
        {
            category = line.Stream == InstanceLog.OwnStream ? LogCategory.Operation : line.Stream;
        }

        return new CollectedLine
        {
            TimeMs = line.TimeMs,
            Instance = instance,
            Stream = isDaemon ? "" : line.Stream,
            Category = category,
            Place = offset,
            Text = line.Text,
        };
    }

    public CollectedLine CreateNotice(string text, long nowMs) =>
        new()
        {
            TimeMs = nowMs,
            Instance = instance,
            Stream = InstanceLog.OwnStream,
            Text = ByteString.CopyFromUtf8(text),
        };
}
