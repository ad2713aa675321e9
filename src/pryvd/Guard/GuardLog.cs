using System.Globalization;
using System.Text;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// The guard's log file, limited in size, with one rotated file kept. A dedicated thread writes it, because the fence also logs
/// and a hung disk must not delay its next kill.
/// </summary>
internal sealed class GuardLog : IDisposable
{
    private const long MostBytes = 1 << 20;
    private const int MostWaiting = 1_000;
    private const int FailurePauseMs = 100;
    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(1);

    private readonly string _path;
    private readonly TimeProvider _time;
    private readonly Queue<string> _waiting = new();
    private readonly Thread _thread;
    private int _missing;
    private bool _isOver;

    public GuardLog(string path, TimeProvider time)
    {
        (_path, _time) = (path, time);
        _thread = new Thread(Run, maxStackSize: 128 << 10) { Name = "log", IsBackground = true };
        _thread.Start();
    }

    /// <summary>Callable from any thread; never waits for the disk.</summary>
    public void Say(string what)
    {
        var now = _time.GetUtcNow().ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
        lock (_waiting)
        {
            if (_waiting.Count >= MostWaiting)
            {
                _missing++;
                return;
            }

            _waiting.Enqueue($"{now} {what}\n");
            Monitor.Pulse(_waiting);
        }
    }

    /// <summary>
    /// Runs work whose failure must not end the thread, because the guard is the parent of all instances. A failure is logged and
    /// followed by a short delay, so that a repeating failure does not flood the log.
    /// </summary>
    public void GoOnAfter(string what, Action work)
    {
        try
        {
            work();
        }
        catch (Exception failure)
        {
            Say($"{what} failed; the guard continues: {failure}");
            _ = Sys.Poll([], 0, FailurePauseMs);
        }
    }

    /// <summary>Waits until all lines are written, or until the flush timeout.</summary>
    public void Dispose()
    {
        lock (_waiting)
        {
            _isOver = true;
            Monitor.Pulse(_waiting);
        }

        _ = _thread.Join(Farewell);
    }

    private void Run()
    {
        while (Take() is { Length: > 0 } lines)
        {
            Write(lines);
        }
    }

    /// <summary>
    /// Waits for queued lines and takes them all. Returns an empty string once the log is disposed and drained.
    /// </summary>
    private string Take()
    {
        lock (_waiting)
        {
            while (_waiting.Count == 0 && !_isOver)
            {
                Monitor.Wait(_waiting);
            }

            var lines = string.Concat(_waiting) + (_missing > 0 ? $"{_missing} lines are missing here: the disk was blocked for too long\n" : "");
            _waiting.Clear();
            _missing = 0;
            return lines;
        }
    }

    private void Write(string lines)
    {
        try
        {
            if (new FileInfo(_path) is { Exists: true, Length: > MostBytes })
            {
                File.Move(_path, _path + ".old", overwrite: true);
            }

            File.AppendAllText(_path, lines, new UTF8Encoding(false));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Nothing to do here: the daemon reports a full disk as well.
        }
    }
}
