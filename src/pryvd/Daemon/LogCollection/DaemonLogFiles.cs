using System.Text;
using Pryvd.Guard.Output;

namespace Pryvd.LogCollection;

/// <summary>
/// Writes complete lines of the daemon's log to files, in the same format as the output of instances. The log category takes the
/// place of the stream name (stdout or stderr).
/// </summary>
/// <param name="data">The data folder.</param>
internal sealed class DaemonLogFiles(string data)
{
    private const long FileBytes = 16 << 20;
    private const int Files = 8;

    private readonly InstanceLog[] _logs =
    [
        .. DaemonLogSink.FoldersOf(data).Select(folder => new InstanceLog(folder, FileBytes, Files)),
    ];
    private readonly LineSplitter _lines = new();

    public void Write(ReadOnlySpan<byte> lines)
    {
        var now = DateTimeOffset.UtcNow;
        _lines.Take(lines, line =>
        {
            var end = Math.Max(line.IndexOf((byte)' '), 0);
            var category = Encoding.ASCII.GetString(line[..end]);
            _logs[DaemonLogSink.IsImportant(category) ? 0 : 1].Add(category, line[(end + 1)..], now);
        });
        foreach (var log in _logs)
        {
            log.Flush(now);
        }
    }
}
