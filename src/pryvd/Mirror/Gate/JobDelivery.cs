using System.Globalization;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Gate;

/// <summary>Delays the exit of a job's container until its held packets have left, and its peers have the data of its sockets.</summary>
internal sealed class JobDelivery
{
    /// <summary>Nothing announces the exit. An older job is checked less often, because it may be a server.</summary>
    private const int MinPollMs = 10;
    private const int MaxPollMs = 250;

    /// <summary>A peer that takes nothing for this long would not have got the data without the gate either.</summary>
    private const long StallTimeoutMs = 3_000;

    /// <summary>A container outlives its lease for as long.</summary>
    private const long TimeoutMs = 60_000;

    private readonly ManualResetEventSlim _cancelled = new(false, spinCount: 0);
    private readonly int _pid;
    private readonly Func<bool> _isHolding;
    private volatile bool _hasEnded;

    private JobDelivery(int pid, Func<bool> isHolding) => (_pid, _isHolding) = (pid, isHolding);

    public int Pid => _pid;

    /// <summary>Is set before the engine learns of the exit.</summary>
    public bool HasEnded => _hasEnded;

    /// <param name="space">The container's network namespace.</param>
    /// <param name="isHolding">Whether a packet of the container waits at the gate.</param>
    public static JobDelivery Start(int pid, Descriptor space, Func<bool> isHolding)
    {
        var (delivery, shared) = (new JobDelivery(pid, isHolding), space.Share());
        var delay = ExitDelay.TryCreate(pid);
        Threads.Start("job", () => delivery.Run(shared, delay));
        return delivery;
    }

    public void Cancel() => _cancelled.Set();

    /// <summary>Returns the bytes that the TCP sockets in this thread's network have not got an acknowledgement for.</summary>
    private static long CountUndelivered()
    {
        const int queuesColumn = 4;
        return ((string[])["/proc/thread-self/net/tcp", "/proc/thread-self/net/tcp6"])
            .Where(File.Exists)
            .SelectMany(table => File.ReadLines(table).Skip(1))
            .Select(row => row.Split(' ', StringSplitOptions.RemoveEmptyEntries)[queuesColumn].Split(':')[0])
            .Sum(bytes => Convert.ToInt64(bytes, 16));
    }

    private void Run(Descriptor space, ExitDelay? delay)
    {
        try
        {
            if (delay is not null && AwaitExit() && !WasKilled())
            {
                Posix.Check(Posix.setns(space.Number, 0), "entering a container's network");
                AwaitDelivery();
            }
        }
        catch (IOException failure)
        {
            MirrorLog.Write($"A job's last packets may be lost: {failure.Message}.");
        }
        finally
        {
            _hasEnded = true;
            delay?.Dispose();
            space.Dispose();
        }
    }

    /// <summary>A thread leaves its namespaces after it has closed its files. Returns false if the wait was cancelled.</summary>
    private bool AwaitExit()
    {
        var startedMs = Environment.TickCount64;
        while (IsRunning($"/proc/{_pid}") || Directory.EnumerateDirectories($"/proc/{_pid}/task").Any(IsRunning))
        {
            if (_cancelled.Wait((int)Math.Clamp((Environment.TickCount64 - startedMs) / 100, MinPollMs, MaxPollMs)))
            {
                return false;
            }
        }

        return true;

        static bool IsRunning(string thread) => Descriptor.FindCachedId($"{thread}/ns/net") is not null;
    }

    private bool WasKilled()
    {
        const int exitStatusAfterName = 49;
        const int signalBits = 0x7f;
        var fields = File.ReadAllText($"/proc/{_pid}/stat").Split(") ")[^1].Split(' ');
        return (int.Parse(fields[exitStatusAfterName], CultureInfo.InvariantCulture) & signalBits) != 0;
    }

    /// <summary>The first check waits too, for the packets that the queue's thread has not read yet.</summary>
    private void AwaitDelivery()
    {
        var startedMs = Environment.TickCount64;
        for (var (progressMs, before) = (startedMs, 0L); !_cancelled.Wait(MinPollMs); )
        {
            var (nowMs, bytes, isHolding) = (Environment.TickCount64, CountUndelivered(), _isHolding());
            if (bytes == 0 && !isHolding)
            {
                return;
            }

            (progressMs, before) = (isHolding || bytes != before ? nowMs : progressMs, bytes);
            if (nowMs - progressMs > StallTimeoutMs || nowMs - startedMs > TimeoutMs)
            {
                throw new IOException(isHolding ? "the gate has stayed closed" : $"its peers have not taken {bytes} bytes");
            }
        }
    }
}
