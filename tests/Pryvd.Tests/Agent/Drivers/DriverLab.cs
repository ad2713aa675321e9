using System.Diagnostics;
using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>A data folder in which tests run real processes. Disposing it kills all of them.</summary>
public abstract class DriverLab : IAsyncDisposable
{
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private long _lastRun;

    public string Folder { get; } = Directory.CreateTempSubdirectory("pryvd-driver-").FullName;

    public abstract IDriver Driver { get; }

    /// <summary>The driver that start requests ask for.</summary>
    protected virtual Driver Kind => Model.Components.Driver.Process;

    /// <summary>A lease that is long enough to start a process and inspect it.</summary>
    public virtual int ShortLeaseMs => 3_000;

    /// <summary>The lines that a run's instance has written so far.</summary>
    public abstract string[] Output(StartRequest request);

    /// <summary>Simulates a daemon restart by replacing the driver with a new one.</summary>
    public abstract Task RestartDaemonAsync();

    /// <summary>Simulates a daemon that dies and is not restarted.</summary>
    public abstract Task EndDaemonAsync();

    /// <summary>Creates a start request for a shell script. Each request has a higher run number than the one before.</summary>
    public virtual StartRequest Shell(string script, InstanceId? instance = null, long? leaseEnd = null) =>
        new()
        {
            Instance = instance ?? new InstanceId("core", 0),
            Generation = 7,
            Run = Interlocked.Increment(ref _lastRun),
            SpecVersion = 3,
            Restart = 2,
            Command = ["/bin/sh", "-c", script],
            Environment = new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin", ["OUT"] = Folder },
            WorkingDirectory = Folder,
            User = null,
            Stop = StopPolicy.Default,
            Driver = Kind,
            Limits = ResourceLimits.None,
            LogFolder = Path.Combine(Folder, "logs", $"{instance?.Component ?? "core"}.{instance?.Ordinal ?? 0}"),
            Logs = LogPolicy.Default,
            LeaseEndBootMs = leaseEnd,
        };

    public virtual Task<DriverInstance> StartAsync(StartRequest request) => Driver.StartAsync(request, CancellationToken.None);

    public Task StopAsync(StartRequest request, int graceMs = 10_000, string signal = "SIGTERM") =>
        Driver.StopAsync(request.Instance, request.Run, new StopPolicy(signal, graceMs), CancellationToken.None);

    public async Task<DriverInstance?> FindAsync(StartRequest request) =>
        (await Driver.ListAsync(CancellationToken.None)).SingleOrDefault(i =>
            i.Instance == request.Instance && i.Run == request.Run
        );

    /// <summary>Waits until the run has ended.</summary>
    public async Task<RunEnd> EndOf(StartRequest request)
    {
        RunEnd? end = null;
        await Until($"{request.Instance} run {request.Run} ends", async () =>
            (end = (await FindAsync(request))?.End) is not null
        );
        return end!;
    }

    /// <summary>Waits until a script has written a file that ends with a newline, and returns its contents.</summary>
    public async Task<string> Written(string name)
    {
        var path = Path.Combine(Folder, name);
        await Until($"{name} is written", () => File.Exists(path) && File.ReadAllText(path).EndsWith('\n'));
        return File.ReadAllText(path).Trim();
    }

    public virtual async Task<int> PidWritten(string name) => int.Parse(await Written(name), CultureInfo.InvariantCulture);

    public static Task Until(string what, Func<bool> condition) => Until(what, () => Task.FromResult(condition()));

    public static async Task Until(string what, Func<Task<bool>> condition)
    {
        var started = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            Assert.True(
                Stopwatch.GetElapsedTime(started) < WaitTimeout,
                $"timed out after {WaitTimeout.TotalSeconds} s waiting until: {what}"
            );
            await Task.Delay(10);
        }
    }

    /// <summary>
    /// Signals one process, which may have just exited. Rejects pid 0 and -1, which would signal the test's own process group or
    /// all processes.
    /// </summary>
    public static void Signal(int pid, int signal)
    {
        Assert.True(pid > 1, $"{pid} is no process to be signalled");
        _ = Sys.Kill(pid, signal);
    }

    public static bool IsAlive(int pid) => ProcessTable.Find(pid) is not null;

    public static long BootMs() => BootClock.NowMs();

    public async ValueTask DisposeAsync()
    {
        await EndAllAsync();
        Directory.Delete(Folder, recursive: true);
        GC.SuppressFinalize(this);
    }

    /// <summary>Kills all processes.</summary>
    protected abstract Task EndAllAsync();
}
