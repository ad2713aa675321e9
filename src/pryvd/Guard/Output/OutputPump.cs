using Pryvd.Guard.Native;

namespace Pryvd.Guard.Output;

/// <summary>
/// Copies the output of all supervised processes from their pipes to their logs on a dedicated thread. A slow disk therefore
/// delays only the output, not lease enforcement or the daemon's requests. Each iteration reads at most one buffer per pipe.
/// </summary>
internal sealed class OutputPump : IDisposable
{
    private const int BufferBytes = 64 << 10;
    private const int LossRetryIntervalMs = 1_000;

    private readonly Lock _lock = new();
    private readonly Queue<Action> _actions = new();
    private readonly WakeUp _wake = new();
    private readonly List<RunOutput> _outputs = [];
    private readonly Dictionary<string, InstanceLog> _logs = [];
    private readonly byte[] _buffer = new byte[BufferBytes];
    private readonly TimeProvider _time;
    private readonly GuardLog _log;
    private readonly Thread _thread;
    private Sys.PollItem[] _items = [];
    private bool _isClosed;

    public OutputPump(TimeProvider time, GuardLog log)
    {
        (_time, _log) = (time, log);
        _thread = new Thread(Run, maxStackSize: 256 << 10) { Name = "output", IsBackground = true };
        _thread.Start();
    }

    /// <summary>Writes a separator line to the instance's log to show that a new process has started.</summary>
    public void BeginRun(LogDestination destination) =>
        Post(() =>
        {
            var log = LogOf(destination);
            log.Writers++;
            log.MarkRunStart(_time.GetUtcNow());
            Release(log);
        });

    public void Add(RunKey run, OutputPipes pipes, LogDestination destination) =>
        Post(() =>
        {
            var log = LogOf(destination);
            log.Writers++;
            _outputs.Add(new RunOutput(run, pipes.Output, "stdout", log));
            _outputs.Add(new RunOutput(run, pipes.Error, "stderr", log));
            _items = [];
        });

    /// <summary>Reads the remaining output of a process that has exited, then closes and removes its pipes.</summary>
    public void Finish(RunKey run, OutputPipes pipes) =>
        Post(() =>
        {
            var ended = _outputs.FindAll(o => o.Run == run);
            foreach (var output in ended)
            {
                Drain(output);
                _outputs.Remove(output);
            }

            Release(ended.Count > 0 ? ended[0].Log : null);
            pipes.Remove();
            _items = [];
        });

    /// <summary>Opens a log for lines that do not come through pipes, such as container output.</summary>
    public void Open(LogDestination destination) => Post(() => LogOf(destination).Writers++);

    /// <summary>
    /// Writes lines that do not come through pipes, such as container output. Blocks until the lines are written, so that the
    /// caller cannot read output faster than the disk accepts it.
    /// </summary>
    /// <param name="onWritten">
    /// Called right after the lines are written. If the guard process is killed before this call, the lines may be written again
    /// after its restart.
    /// </param>
    public void Write(LogDestination destination, IReadOnlyList<OutputLine> lines, Action onWritten)
    {
        using var written = new ManualResetEventSlim();
        Post(() =>
        {
            try
            {
                Write(LogOf(destination), lines);
                onWritten();
            }
            finally
            {
                written.Set();
            }
        });
        written.Wait();
    }

    public void Close(LogDestination destination) => Post(() => Release(LogOf(destination)));

    /// <summary>Reads what is currently in the pipes and stops the thread.</summary>
    public void Dispose()
    {
        Post(() => _isClosed = true);
        _thread.Join();
        _wake.Dispose();
    }

    private void Post(Action action)
    {
        lock (_lock)
        {
            _actions.Enqueue(action);
        }

        _wake.Signal();
    }

    private void Run()
    {
        while (!_isClosed)
        {
            Wait();
            RunActions();
            _log.RunGuarded("copying output", PumpReady);
            _log.RunGuarded("reporting lost output", ReportLostLines);
        }

        foreach (var log in _logs.Values)
        {
            log.Dispose();
        }
    }

    private void Wait()
    {
        if (_items.Length == 0)
        {
            _items =
            [
                new() { Descriptor = _wake.Descriptor, Events = Sys.Readable },
                .. _outputs.Select(o => new Sys.PollItem { Descriptor = o.Descriptor, Events = Sys.Readable }),
            ];
        }

        _ = Sys.Poll(_items, (nuint)_items.Length, _logs.Values.Any(l => l.HasUnreportedLoss) ? LossRetryIntervalMs : -1);
    }

    private void RunActions()
    {
        _wake.Clear();
        while (Next() is { } action)
        {
            _log.RunGuarded("an output request", action);
        }
    }

    private Action? Next()
    {
        lock (_lock)
        {
            return _actions.TryDequeue(out var action) ? action : null;
        }
    }

    // Reads the pipes that the last poll reported as ready. If pipes were added or removed since that poll, its results are
    // discarded and the next poll reports the pipes again.
    private void PumpReady()
    {
        var now = _time.GetUtcNow();
        for (var i = 1; i < _items.Length; i++)
        {
            if (_items[i].ReturnedEvents != 0 && _outputs[i - 1].Pump(_buffer, now))
            {
                _outputs[i - 1].Log.Flush(now);
            }
        }
    }

    private void Write(InstanceLog log, IReadOnlyList<OutputLine> lines)
    {
        var now = _time.GetUtcNow();
        foreach (var line in lines)
        {
            log.Add(line.Stream, line.Text, now);
        }

        log.Flush(now);
    }

    private void ReportLostLines()
    {
        foreach (var log in _logs.Values.Where(l => l.HasUnreportedLoss))
        {
            log.Flush(_time.GetUtcNow());
        }
    }

    // Reads the remaining output, up to the capacity of a pipe. The limit is needed because a process that left the process group
    // may write forever.
    private void Drain(RunOutput output)
    {
        const int maxRounds = 32;
        var now = _time.GetUtcNow();
        for (var round = 0; round < maxRounds && output.Pump(_buffer, now); round++)
        {
            output.Log.Flush(now);
        }

        output.End(now);
        output.Log.Flush(now);
    }

    private InstanceLog LogOf(LogDestination destination)
    {
        if (!_logs.TryGetValue(destination.Folder, out var log))
        {
            _logs[destination.Folder] = log = new InstanceLog(destination.Folder, destination.FileBytes, destination.Files);
        }

        return log;
    }

    private void Release(InstanceLog? log)
    {
        if (log is not null && --log.Writers == 0)
        {
            log.Dispose();
            _logs.Remove(log.Folder);
        }
    }
}

/// <summary>The log folder for a process's output, and the rotation limits.</summary>
internal sealed record LogDestination(string Folder, long FileBytes, int Files);

/// <summary>One line of a process's output.</summary>
/// <param name="Stream">stdout or stderr.</param>
/// <param name="Text">The text without the line ending.</param>
internal sealed record OutputLine(string Stream, byte[] Text);
