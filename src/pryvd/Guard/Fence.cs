using System.Runtime.InteropServices;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Kills an instance's process group when its lease expires or its grace period for stopping ends. A dedicated thread does the
/// killing, so that a slow disk or program cannot delay it. The timer uses CLOCK_BOOTTIME, so a deadline that passes while the
/// machine is suspended fires immediately on resume.
/// </summary>
internal sealed class Fence : IDisposable
{
    public const string ThreadName = "fence";

    private const int TimerFlags = Sys.CloseOnExec | Sys.NonBlocking;
    private const int AbsoluteTime = 1;
    private const long RetryMs = 1_000;

    /// <summary>How long a container whose gate has closed may wait for a new lease.</summary>
    private const long MaxPauseMs = 60_000;

    /// <summary>Nothing announces that a new container is behind its gate, and until the next look the backstop would kill it.</summary>
    private const long GatePollMs = 20;
    private const long MaxGateDelayMs = 5_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<RunKey, Entry> _entries = [];
    private readonly Action<RunKey, FenceCause> _killed;
    private readonly KillTimer? _backstop;
    private readonly int _timer;
    private readonly Thread _thread;
    private bool _isClosed;

    /// <summary>Starts the thread that kills process groups at their deadlines.</summary>
    /// <param name="killed">Called on the deadline thread after each process group is killed.</param>
    public Fence(Action<RunKey, FenceCause> killed, KillTimer? backstop = null)
    {
        (_killed, _backstop) = (killed, backstop);
        _timer = Sys.Timer(BootClock.ClockId, TimerFlags);
        if (_timer < 0)
        {
            throw new GuardException($"A timer could not be created: {Sys.LastError()}.");
        }

        _thread = new Thread(Run, maxStackSize: 128 << 10) { Name = ThreadName, IsBackground = true };
        _thread.Start();
    }

    /// <summary>
    /// Watches a process group until <see cref="Remove"/> is called. Remove must be called before the group id can be reused.
    /// </summary>
    /// <param name="cell">Belongs to the fence from now on.</param>
    public void Add(RunKey run, int group, long? leaseEndBootMs, LeaseCell? cell = null)
    {
        lock (_lock)
        {
            _entries[run] = new Entry(group, cell) { LeaseEnd = leaseEndBootMs };
            Arm();
        }
    }

    /// <summary>Sets the time at which the lease expires.</summary>
    public void SetLease(RunKey run, long leaseEndBootMs)
    {
        lock (_lock)
        {
            if (_entries.TryGetValue(run, out var entry))
            {
                entry.LeaseEnd = leaseEndBootMs;
                Arm();
            }
        }
    }

    /// <summary>Sets the deadline at which the process group is killed, unless an earlier deadline is already set.</summary>
    public void LimitGrace(RunKey run, long endBootMs)
    {
        lock (_lock)
        {
            if (_entries.TryGetValue(run, out var entry))
            {
                entry.GraceEnd = Math.Min(entry.GraceEnd ?? long.MaxValue, endBootMs);
                Arm();
            }
        }
    }

    /// <summary>Whether the process group was killed because its lease or grace period expired.</summary>
    public bool HasKilled(RunKey run)
    {
        lock (_lock)
        {
            return _entries.GetValueOrDefault(run) is { Killed: not FenceCause.None };
        }
    }

    /// <summary>Stops watching the process group. Returns the reason if the group was killed at a deadline.</summary>
    public FenceCause Remove(RunKey run)
    {
        lock (_lock)
        {
            _entries.Remove(run, out var entry);
            entry?.Cell?.Dispose();
            Arm();
            return entry?.Killed ?? FenceCause.None;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isClosed = true;
            SetTimer(0);
        }

        _thread.Join();
        _ = Sys.Close(_timer);
    }

    private void Run()
    {
        Sys.PollItem[] items = [new() { Descriptor = _timer, Events = Sys.Readable }];
        var count = new byte[sizeof(ulong)];
        while (true)
        {
            _ = Sys.Poll(items, 1, -1);
            _ = Sys.Read(_timer, count, count.Length);
            lock (_lock)
            {
                if (_isClosed)
                {
                    return;
                }

                KillDue(BootClock.NowMs());
                Arm();
            }
        }
    }

    private void KillDue(long now)
    {
        foreach (var (run, entry) in _entries)
        {
            if (entry.NextBootMs <= now)
            {
                Kill(run, entry, now);
            }
        }
    }

    private void Kill(RunKey run, Entry entry, long now)
    {
        // Schedule another kill in case a process cannot be killed yet, for example because it is blocked on a hung disk. Only
        // the cause of the first kill is recorded.
        _ = Sys.Kill(-entry.Group, PosixSignals.Kill);
        entry.RetryAt = now + RetryMs;
        if (entry.Killed == FenceCause.None)
        {
            entry.Killed = entry.LeaseEnd <= now ? FenceCause.Lease : FenceCause.Grace;
            _killed(run, entry.Killed);
        }
    }

    private void Arm()
    {
        var (now, next) = (BootClock.NowMs(), long.MaxValue);
        foreach (var entry in _entries.Values)
        {
            var awaitsGate = entry.Cell is { IsEnforced: false } && now < entry.AddedAt + MaxGateDelayMs;
            next = Math.Min(next, Math.Min(entry.NextBootMs, awaitsGate ? now + GatePollMs : long.MaxValue));
        }

        SetTimer(next);
        _backstop?.Set(_entries.Values.Min(entry => entry.Killed == FenceCause.None ? entry.LeaseKillAt : null));
    }

    // Arms the timer. The time is at least 1, because zero would disarm the timer.
    private void SetTimer(long atBootMs)
    {
        var at = Math.Max(1, atBootMs);
        var spec = new Sys.TimerSpec
        {
            At =
                atBootMs == long.MaxValue
                    ? default
                    : new Sys.TimeSpec { Seconds = at / 1000, Nanoseconds = at % 1000 * 1_000_000 },
        };
        if (Sys.SetTimer(_timer, AbsoluteTime, in spec, 0) != 0)
        {
            Environment.FailFast(
                $"The lease timer cannot be set ({Marshal.GetLastPInvokeErrorMessage()}), so instances with automatic "
                    + "failover cannot be stopped in time."
            );
        }
    }

    private sealed class Entry(int group, LeaseCell? cell)
    {
        public int Group { get; } = group;

        public long AddedAt { get; } = BootClock.NowMs();

        public LeaseCell? Cell => cell;

        public long? LeaseEnd
        {
            get;
            set
            {
                field = value;
                cell?.SetEnd(value ?? long.MaxValue);
            }
        }

        /// <summary>A container that is being stopped does not pause, because whoever stops it may go on once its lease has ended.</summary>
        public long? LeaseKillAt => LeaseEnd + (cell is { IsEnforced: true } && GraceEnd is null ? MaxPauseMs : 0);

        public long? GraceEnd { get; set; }

        public long? RetryAt { get; set; }

        public FenceCause Killed { get; set; }

        public long NextBootMs => RetryAt ?? Math.Min(LeaseKillAt ?? long.MaxValue, GraceEnd ?? long.MaxValue);
    }
}

/// <summary>Why a process group was killed: either its lease expired, or it did not stop within its grace period.</summary>
internal enum FenceCause
{
    None,
    Lease,
    Grace,
}
