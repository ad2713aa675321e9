using System.Runtime;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Pryvd.Guard.Native;
using Pryvd.Guard.Output;
using Pryvd.Guard.Pausing;
using Pryvd.Guard.Protocol;
using Pryvd.Hosting;

namespace Pryvd.Guard;

/// <summary>
/// The composition root of the guard process, which supervises the instances on a node. See DESIGN.md beside this file.
/// </summary>
[SupportedOSPlatform("linux")]
public static class GuardProcess
{
    /// <summary>The line that the guard process prints when it is ready, if it was started in the background.</summary>
    public const string Ready = "ready";

    private const int LockTimeoutMs = 2_000;
    private const int LockRetryIntervalMs = 20;
    private const uint FileModeMask = 0b000_010_010;

    /// <summary>Runs the guard process until it is told to stop, and returns the exit code.</summary>
    public static int Run(GuardOptions options)
    {
        try
        {
            GCSettings.LatencyMode = GCLatencyMode.Batch;
            Serve(GuardFolder.In(options.DataDir), options);
            return 0;
        }
        catch (Exception failure) when (failure is GuardException or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"pryvd guard cannot run: {failure.Message}");
            return 1;
        }
    }

    private static void Serve(GuardFolder folder, GuardOptions options)
    {
        folder.Create();
        using var folderLock = AcquireLock(folder);
        _ = Sys.FileModeMask(FileModeMask);
        using var log = new GuardLog(folder.LogPath, TimeProvider.System);
        ExceptionHandling.SetUnhandledExceptionHandler(failure => CanSurvive(log, failure));
        using var fence = new Fence((run, cause) => log.Log($"{run} is killed: {Reason(cause)}"), new KillTimer());
        using var deathWatch = new DeathWatch();
        using var output = new OutputPump(TimeProvider.System, log);
        log.RunGuarded("thawing processes that a previous guard froze", () => ProcessFreezer.ThawOrphans(folder.FrozenFiles()));
        var runs = new Runs(folder, fence, deathWatch, output, log);
        new RunAdopter(folder, runs, log).Run();
        var commands = new CommandRuns(folder.GetOrCreateMarker());
        commands.KillOrphans();
        var containerCommands = new ContainerCommands(folder.GetOrCreateMarker(), runs.Inbox);
        var holds = new InstanceFreezer(folder, runs, runs.Inbox, log);
        using var promises = new PromiseExchange(folder, runs, log);

        var path = Path.GetFullPath(options.Socket ?? folder.DefaultSocket);
        using var socket = GuardSocket.Listen(path);
        folder.Announce(path, isSupervised: !options.Detach);
        using var callers = new GuardCallers(
            new GuardCalls(runs, commands, containerCommands, holds, promises, Release, log),
            disconnected => CancelAll(commands, containerCommands, holds, disconnected),
            log
        );
        (containerCommands.Answer, holds.Answer, runs.Answer) = (callers.Answer, callers.Answer, callers.Answer);
        (runs.Ended, runs.Changed) = (callers.NotifyEnded, callers.NotifyChanged);
        using var stop = new WakeUp();
        var loop = new GuardLoop(socket, callers, runs, commands, promises, deathWatch, stop, log);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => Stop(signal, loop));
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => Stop(signal, loop));
        using var hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal => signal.Cancel = true);
        log.Log($"the guard is running: pid {Environment.ProcessId}, release {Release}, socket {path}");
        Readiness.NotifyReady(log);
        if (options.Detach)
        {
            Detach();
        }
        else if (ProgramMemory.Lock() is { } error)
        {
            log.Log($"the guard may stall when memory runs out, because its code cannot be locked in memory: {error}");
        }

        try
        {
            loop.Run();
        }
        catch (Exception failure)
        {
            log.Log($"the guard is exiting: {failure}");
            throw;
        }
        finally
        {
            CancelAll(commands, containerCommands, holds, null);

            // Kill any remaining processes that have a lease, because nothing enforces leases after the guard process exits. Such
            // processes remain only after a failure, for example if the helper shell that normally kills them could not be
            // restarted.
            runs.KillLeased();
        }

        log.Log("the guard stops");
    }

    /// <summary>
    /// Logs an unhandled exception and returns whether the guard process can continue. Normally only the failed thread ends. If
    /// the thread that enforces leases fails, the whole process must exit.
    /// </summary>
    private static bool CanSurvive(GuardLog log, Exception failure)
    {
        var canSurvive = Thread.CurrentThread.Name is { } name && name != Fence.ThreadName;
        log.Log(
            $"the thread '{Thread.CurrentThread.Name}' failed, {(canSurvive ? "and the guard continues" : "and the guard exits")}: {failure}"
        );
        return canSurvive;
    }

    private static void CancelAll(
        CommandRuns commands,
        ContainerCommands containerCommands,
        InstanceFreezer holds,
        GuardCaller? caller
    )
    {
        holds.EndAll(caller);
        commands.CancelAll(caller);
        containerCommands.CancelAll(caller);
    }

    // Acquires the lock file of the guard process, retrying briefly. An exiting guard process closes its connections before it
    // releases the lock, so the daemon may start a new one while the lock is still held.
    private static LockFile AcquireLock(GuardFolder folder)
    {
        var deadline = BootClock.NowMs() + LockTimeoutMs;
        while (true)
        {
            if (LockFile.TryAcquire(folder.LockPath, out var holder) is { } folderLock)
            {
                return folderLock;
            }

            if (BootClock.NowMs() > deadline)
            {
                throw new GuardException($"another guard (pid {holder}) already serves {folder.Path}.");
            }

            _ = Sys.Poll([], 0, LockRetryIntervalMs);
        }
    }

    /// <summary>The release of this program.</summary>
    public static string Release => Hosting.ProgramVersion.Release;

    private static string Reason(FenceCause cause) =>
        cause == FenceCause.Lease ? "its lease expired" : "the process did not stop within its grace period";

    private static void Stop(PosixSignalContext signal, GuardLoop loop)
    {
        signal.Cancel = true;
        loop.Stop();
    }

    private static void Detach()
    {
        Console.Out.WriteLine(Ready);
        _ = Sys.NewSession();
        for (var stream = 0; stream <= 2; stream++)
        {
            _ = Sys.Duplicate(NullDevice.Descriptor, stream);
        }
    }
}
