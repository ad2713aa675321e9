using Pryvd.Guard.Native;

namespace Pryvd.Guard.Output;

/// <summary>
/// Copies the output of all runs from their pipes to their logs, on its own thread. A slow disk therefore delays only output, not
/// the fence or the daemon's calls. At most one buffer is read from each pipe per round.
/// </summary>
internal sealed class OutputPump : IDisposable
{
    private const int BufferBytes = 64 << 10;
    private const int DebtPaceMs = 1_000;

    private readonly Lock _turn = new();
    private readonly Queue<Action> _orders = new();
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

    /// <summary>Marks the start of a new run in the log.</summary>
    public void Begin(LogPlace place) => Order(() =>
    {
        var log = LogOf(place);
        log.Writers++;
        log.Begin(_time.GetUtcNow());
        Release(log);
    });

    public void Add(RunKey run, OutputPipes pipes, LogPlace place) => Order(() =>
    {
        var log = LogOf(place);
        log.Writers++;
        _outputs.Add(new RunOutput(run, pipes.Output, "stdout", log));
        _outputs.Add(new RunOutput(run, pipes.Error, "stderr", log));
        _items = [];
    });

    /// <summary>Handles the end of a run: reads the rest of its pipes, then closes and removes them.</summary>
    public void Finish(RunKey run, OutputPipes pipes) => Order(() =>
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
    public void Open(LogPlace place) => Order(() => LogOf(place).Writers++);

    /// <summary>
    /// Writes lines that do not come through pipes. Blocks until they are written, so that the reader goes no faster than the
    /// disk.
    /// </summary>
    /// <param name="noted">Called right after the write. If the guard is killed before that, the lines may be written
    /// twice.</param>
    public void Write(LogPlace place, IReadOnlyList<OutputLine> lines, Action noted)
    {
        using var written = new ManualResetEventSlim();
        Order(() =>
        {
            try
            {
                Write(LogOf(place), lines);
                noted();
            }
            finally
            {
                written.Set();
            }
        });
        written.Wait();
    }

    public void Close(LogPlace place) => Order(() => Release(LogOf(place)));

    /// <summary>Reads what is currently in the pipes and stops the thread.</summary>
    public void Dispose()
    {
        Order(() => _isClosed = true);
        _thread.Join();
        _wake.Dispose();
    }

    private void Order(Action order)
    {
        lock (_turn)
        {
            _orders.Enqueue(order);
        }

        _wake.Ring();
    }

    private void Run()
    {
        while (!_isClosed)
        {
            Wait();
            Obey();
            _log.GoOnAfter("copying output", PumpReady);
            _log.GoOnAfter("reporting lost output", SettleDebts);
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
            _items = [new() { Descriptor = _wake.Descriptor, Wanted = Sys.Readable }, .. _outputs.Select(o => new Sys.PollItem { Descriptor = o.Descriptor, Wanted = Sys.Readable })];
        }

        _ = Sys.Poll(_items, (nuint)_items.Length, _logs.Values.Any(l => l.OwesWord) ? DebtPaceMs : -1);
    }

    private void Obey()
    {
        _wake.Clear();
        while (Next() is { } order)
        {
            _log.GoOnAfter("an output request", order);
        }
    }

    private Action? Next()
    {
        lock (_turn)
        {
            return _orders.TryDequeue(out var order) ? order : null;
        }
    }

    // After the outputs changed, results of the last poll may belong to other pipes. The next poll reports them again.
    private void PumpReady()
    {
        var now = _time.GetUtcNow();
        for (var i = 1; i < _items.Length; i++)
        {
            if (_items[i].Seen != 0 && _outputs[i - 1].Pump(_buffer, now))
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

    private void SettleDebts()
    {
        foreach (var log in _logs.Values.Where(l => l.OwesWord))
        {
            log.Flush(_time.GetUtcNow());
        }
    }

    // A process that escaped from the group may write forever, so read no more than a pipe can hold.
    private void Drain(RunOutput output)
    {
        const int mostRounds = 32;
        var now = _time.GetUtcNow();
        for (var round = 0; round < mostRounds && output.Pump(_buffer, now); round++)
        {
            output.Log.Flush(now);
        }

        output.End(now);
        output.Log.Flush(now);
    }

    private InstanceLog LogOf(LogPlace place)
    {
        if (!_logs.TryGetValue(place.Folder, out var log))
        {
            _logs[place.Folder] = log = new InstanceLog(place.Folder, place.FileBytes, place.Files);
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

/// <summary>Where a run's output goes, and how much of it is kept.</summary>
internal sealed record LogPlace(string Folder, long FileBytes, int Files);

/// <param name="Stream">stdout or stderr.</param>
/// <param name="Text">Without the line ending.</param>
internal sealed record OutputLine(string Stream, byte[] Text);
