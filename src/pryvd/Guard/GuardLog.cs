using System.Globalization;
using System.Text;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// The log file of the guard process. Its size is limited, and one rotated file is kept. A dedicated thread writes the file, so
/// that a hung disk cannot block the thread that enforces leases.
/// </summary>
internal sealed class GuardLog : IDisposable
{
    private const long MaxFileBytes = 1 << 20;
    private const int MaxQueuedLines = 1_000;
    private const int FailureDelayMs = 100;
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(1);

    private readonly string _path;
    private readonly TimeProvider _time;
    private readonly Queue<string> _queue = new();
    private readonly Thread _thread;
    private int _dropped;
    private bool _isDisposed;

    public GuardLog(string path, TimeProvider time)
    {
        (_path, _time) = (path, time);
        _thread = new Thread(Run, maxStackSize: 128 << 10) { Name = "log", IsBackground = true };
        _thread.Start();
    }

    /// <summary>Queues a message for the log file. Can be called from any thread, and never waits for the disk.</summary>
    public void Log(string message)
    {
        var now = _time.GetUtcNow().ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
        lock (_queue)
        {
            if (_queue.Count >= MaxQueuedLines)
            {
                _dropped++;
                return;
            }

            _queue.Enqueue($"{now} {message}\n");
            Monitor.Pulse(_queue);
        }
    }

    /// <summary>
    /// Runs an action and logs any exception. The guard process must not crash, because it is the parent of all instances. A
    /// short delay follows each failure, so that a repeating failure does not flood the log.
    /// </summary>
    public void RunGuarded(string what, Action work)
    {
        try
        {
            work();
        }
        catch (Exception failure)
        {
            Log($"{what} failed; the guard continues: {failure}");
            _ = Sys.Poll([], 0, FailureDelayMs);
        }
    }

    /// <summary>Waits until all lines are written, or until the flush timeout.</summary>
    public void Dispose()
    {
        lock (_queue)
        {
            _isDisposed = true;
            Monitor.Pulse(_queue);
        }

        _ = _thread.Join(FlushTimeout);
    }

    private void Run()
    {
        while (Take() is { Length: > 0 } lines)
        {
            Write(lines);
        }
    }

    /// <summary>
    /// Waits until lines are queued, then removes and returns all of them. Returns an empty string once the log is disposed and
    /// the queue is empty.
    /// </summary>
    private string Take()
    {
        lock (_queue)
        {
            while (_queue.Count == 0 && !_isDisposed)
            {
                Monitor.Wait(_queue);
            }

            var lines =
                string.Concat(_queue)
                + (_dropped > 0 ? $"{_dropped} lines are missing here: the disk was blocked for too long\n" : "");
            _queue.Clear();
            _dropped = 0;
            return lines;
        }
    }

    private void Write(string lines)
    {
        try
        {
            if (new FileInfo(_path) is { Exists: true, Length: > MaxFileBytes })
            {
                File.Move(_path, _path + ".old", overwrite: true);
            }

            File.AppendAllText(_path, lines, new UTF8Encoding(false));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Ignore the write error. The daemon detects and reports a full disk separately.
        }
    }
}
