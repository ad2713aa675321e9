using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Extensions.Hosting.Systemd;
using Serilog;

namespace Pryvd.Hosting;

/// <summary>
/// Reports the daemon's state to systemd (sd_notify(3)). Without systemd, every call does nothing. A failed send is only logged,
/// since the daemon does not depend on it.
/// </summary>
public sealed class ServiceManager
{
    private const string SocketVariable = "NOTIFY_SOCKET";
    private const long MicrosecondsPerSecond = 1_000_000;

    /// <summary>
    /// Maximum size of the status text. systemd discards any message over 4096 bytes, even if it contains READY.
    /// </summary>
    private const int MaxStatusBytes = 2048;

    private readonly SystemdNotifier _notifier = new();
    private readonly ILogger _log;

    private ServiceManager(TimeSpan? watchdogInterval, ILogger log) => (WatchdogInterval, _log) = (watchdogInterval, log);

    public bool IsEnabled => _notifier.IsEnabled;

    /// <summary>How often to send a watchdog ping, or null if the watchdog is off.</summary>
    public TimeSpan? WatchdogInterval { get; }

    /// <summary>
    /// Reads systemd's variables and removes NOTIFY_SOCKET from the environment, so that no child process can notify on the
    /// daemon's behalf.
    /// </summary>
    public static ServiceManager FromEnvironment(ILogger log)
    {
        var interval = IntervalOf(
            Environment.GetEnvironmentVariable("WATCHDOG_USEC"),
            Environment.GetEnvironmentVariable("WATCHDOG_PID"),
            Environment.ProcessId
        );
        var manager = new ServiceManager(interval, log);
        Environment.SetEnvironmentVariable(SocketVariable, null);
        return manager;
    }

    public void Ready(string status) => Send($"READY=1\nSTATUS={OneLine(status)}");

    /// <summary>Locks the daemon's code in memory if it runs as a service. Call it when the start has loaded all libraries.</summary>
    [SupportedOSPlatform("linux")]
    public void LockProgram()
    {
        if (IsEnabled && ProgramMemory.Lock() is { } error)
        {
            _log.Information(
                "The daemon may stall when memory runs out, because its code cannot be locked in memory: {Error}",
                error
            );
        }
    }

    public void Status(string status) => Send($"STATUS={OneLine(status)}");

    /// <summary>
    /// Tells systemd that a configuration reload has started. <see cref="Ready"/> reports its end. The message includes a
    /// timestamp, which Type=notify-reload requires.
    /// </summary>
    public void Reloading() => Send($"RELOADING=1\nMONOTONIC_USEC={MonotonicMicroseconds()}");

    public void Stopping() => Send("STOPPING=1");

    /// <summary>Extends the stop timeout to this long from now.</summary>
    public void Extend(TimeSpan time) => Send(ExtensionOf(time));

    /// <summary>
    /// Sends watchdog pings until disposed, as long as the daemon is alive. Without them systemd restarts the daemon.
    /// </summary>
    /// <param name="isAlive">Returns whether the daemon is working. The function must not block.</param>
    public IDisposable? StartWatchdog(Func<bool> isAlive, TimeProvider clock) =>
        IsEnabled && WatchdogInterval is { } interval
            ? clock.CreateTimer(_ => PingWatchdog(isAlive), null, TimeSpan.Zero, interval)
            : null;

    /// <summary>Builds the message that extends systemd's stop timeout to this long from now.</summary>
    internal static string ExtensionOf(TimeSpan time) =>
        string.Create(CultureInfo.InvariantCulture, $"EXTEND_TIMEOUT_USEC={(long)time.TotalMicroseconds}");

    /// <summary>
    /// Returns the interval between watchdog pings. It is half of systemd's watchdog timeout, so that one late ping does no harm.
    /// Null if the watchdog is meant for another process.
    /// </summary>
    internal static TimeSpan? IntervalOf(string? microseconds, string? pid, int ownPid)
    {
        var forUs = string.IsNullOrEmpty(pid) || pid == ownPid.ToString(CultureInfo.InvariantCulture);
        var isSet = long.TryParse(microseconds, NumberStyles.None, CultureInfo.InvariantCulture, out var value) && value > 0;
        return forUs && isSet ? TimeSpan.FromMicroseconds(value) / 2 : null;
    }

    private void PingWatchdog(Func<bool> isAlive)
    {
        if (isAlive())
        {
            Send("WATCHDOG=1");
        }
    }

    // Returns CLOCK_MONOTONIC in microseconds. On Linux, Stopwatch reads that clock.
    private static long MonotonicMicroseconds() => Stopwatch.GetTimestamp() / (Stopwatch.Frequency / MicrosecondsPerSecond);

    private static string OneLine(string text)
    {
        var line = text.ReplaceLineEndings(" ");
        if (Encoding.UTF8.GetByteCount(line) <= MaxStatusBytes)
        {
            return line;
        }

        var cut = new byte[MaxStatusBytes];
        Encoding.UTF8.GetEncoder().Convert(line, cut, flush: false, out var characters, out _, out _);
        return string.Concat(line.AsSpan(0, characters), "…");
    }

    private void Send(string message)
    {
        try
        {
            _notifier.Notify(new ServiceState(message));
        }
        catch (SocketException e)
        {
            _log.Warning("Could not send {Message} to systemd: {Reason}", message, e.Message);
        }
    }
}
