using Pryvd.Guard.Native;
using Pryvd.Model;

namespace Pryvd.Guard.Containers.Shells;

/// <summary>
/// The shells of one container. A shell starts on its own thread and independently of the command that needs it. If the container
/// engine takes longer than that command may wait, the next command finds the shell. Callable from any thread.
/// </summary>
internal sealed class ShellPool(Container container)
{
    private const int MaxShells = 4;

    /// <summary>A shell that was needed only while commands overlapped is closed after this time.</summary>
    private const int SpareTimeoutMs = 60_000;

    // The backoff after a shell failed to start or died. Meanwhile the engine runs the commands.
    private const int MinBackoffMs = 5_000;
    private const int MaxBackoffMs = 3_600_000;
    private const int StackBytes = 256 << 10;

    private readonly object _gate = new();

    // The most recently used shell is last.
    private readonly List<(CommandShell Shell, long SinceBootMs)> _idle = [];
    private int _busyCount;
    private int _failureCount;
    private long _retryBootMs;
    private bool _isStarting;
    private bool _isClosed;

    /// <summary>Returns a shell that must be given to <see cref="Return"/>, or null if the engine must run the command.</summary>
    /// <param name="marker">NAME=VALUE that marks a new shell.</param>
    /// <param name="isOver">Returns whether the command has timed out or was cancelled.</param>
    /// <exception cref="EngineUnresponsiveException">The engine has not started a shell in time.</exception>
    public CommandShell? Take(string marker, Func<bool> isOver)
    {
        lock (_gate)
        {
            while (_idle.Count == 0)
            {
                if (_isClosed || _busyCount >= MaxShells || BootClock.NowMs() < _retryBootMs)
                {
                    return null;
                }

                if (!_isStarting)
                {
                    new Thread(() => Start(marker), StackBytes) { Name = container.Name, IsBackground = true }.Start();
                    _isStarting = true;
                }

                if (isOver())
                {
                    throw new EngineUnresponsiveException(
                        $"The container engine at {container.Engine.Path} has not started the command in time. Check its "
                            + "service: systemctl status docker podman."
                    );
                }

                _ = Monitor.Wait(_gate, CommandShell.PollIntervalMs);
            }

            var shell = _idle[^1].Shell;
            _idle.RemoveAt(_idle.Count - 1);
            _busyCount++;
            return shell;
        }
    }

    /// <param name="hasResult">Whether the shell has run its command to the end or to the timeout.</param>
    public void Return(CommandShell shell, bool hasResult)
    {
        lock (_gate)
        {
            _busyCount--;
            if (hasResult)
            {
                _failureCount = 0;
            }
            else if (shell.IsBroken)
            {
                BackOff();
            }

            Keep(shell);
        }
    }

    /// <summary>Closes the idle shells now, and the others when their commands have ended.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            _idle.ForEach(idle => idle.Shell.Dispose());
            _idle.Clear();
        }
    }

    private void Start(string marker)
    {
        var shell = TryStart(marker);
        lock (_gate)
        {
            _isStarting = false;
            if (shell is null)
            {
                BackOff();
            }
            else
            {
                Keep(shell);
            }
        }
    }

    private CommandShell? TryStart(string marker)
    {
        try
        {
            return CommandShell.Start(container, marker);
        }
        catch (Exception failure) when (failure is GuardException or IOException)
        {
            // The waiting commands go to the engine, and report its error if it has one for them, too.
            return null;
        }
    }

    private void BackOff()
    {
        _retryBootMs = BootClock.NowMs() + Backoff.Delay(++_failureCount, MinBackoffMs, MaxBackoffMs);
        Monitor.PulseAll(_gate);
    }

    private void Keep(CommandShell shell)
    {
        if (_isClosed || shell.IsBroken)
        {
            shell.Dispose();
            return;
        }

        var now = BootClock.NowMs();
        while (_idle.Count > 0 && now - _idle[0].SinceBootMs > SpareTimeoutMs)
        {
            _idle[0].Shell.Dispose();
            _idle.RemoveAt(0);
        }

        _idle.Add((shell, now));
        Monitor.PulseAll(_gate);
    }
}
