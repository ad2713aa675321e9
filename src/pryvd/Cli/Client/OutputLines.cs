using Grpc.Core;
using Pryv.V1;

namespace Pryvd.Cli.Client;

/// <summary>
/// Reads the stored output of one instance line by line. Resumes at the last position if the daemon disconnects this reader for
/// being too slow.
/// </summary>
internal sealed class OutputLines(Call call, ReadLogsRequest request) : IDisposable
{
    private readonly Queue<LogLine> _lines = new();
    private AsyncServerStreamingCall<LogLines>? _stream;
    private string _after = "";

    public ReadLogsRequest Request => request;

    public LogLine Current { get; private set; } = new();

    /// <summary>Whether <see cref="NextAsync"/> would return without asking the daemon.</summary>
    public bool HasReceivedNext => _lines.Count > 0;

    /// <exception cref="RpcException">The output cannot be read.</exception>
    public async Task<bool> NextAsync()
    {
        while (_lines.Count == 0)
        {
            _stream ??= call.Daemon.Logs.ReadLogs(
                new ReadLogsRequest(request) { After = _after },
                call.StreamOptions(call.Timeout)
            );
            try
            {
                if (!await _stream.ResponseStream.MoveNext(call.Stop))
                {
                    return false;
                }

                var next = _stream.ResponseStream.Current;
                next.Notes.ToList().ForEach(note => Report.Note(call.Terminal, note));
                next.Lines.ToList().ForEach(_lines.Enqueue);
                _after = next.Position.Length > 0 ? next.Position : _after;
            }
            catch (RpcException slow) when (slow.StatusCode == StatusCode.ResourceExhausted && _after.Length > 0)
            {
                Dispose();
                _stream = null;
            }
        }

        Current = _lines.Dequeue();
        return true;
    }

    public void Dispose() => _stream?.Dispose();
}
