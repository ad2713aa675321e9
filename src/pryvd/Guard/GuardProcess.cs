using System.Runtime;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Pryvd.Guard.Holding;
using Pryvd.Guard.Native;
using Pryvd.Guard.Output;
using Pryvd.Guard.Serving;
using Pryvd.Hosting;

namespace Pryvd.Guard;

/// <summary>The guard's composition root; see DESIGN.md beside this file.</summary>
[SupportedOSPlatform("linux")]
public static class GuardProcess
{
    /// <summary>A detached guard prints this when it is ready.</summary>
    public const string Ready = "ready";

    private const int LockPatienceMs = 2_000;
    private const int LockPaceMs = 20;
    private const uint FileModeMask = 0b000_010_010;

    /// <summary>Runs until it is told to stop; returns the exit code.</summary>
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
        using var held = Take(folder);
        _ = Sys.FileModeMask(FileModeMask);
        using var log = new GuardLog(folder.LogPath, TimeProvider.System);
        ExceptionHandling.SetUnhandledExceptionHandler(failure => Outlives(log, failure));
        using var fence = new Fence((run, cause) => log.Say($"{run} is killed: {Reason(cause)}"));
        using var deathWatch = new DeathWatch();
        using var output = new OutputPump(TimeProvider.System, log);
        log.GoOnAfter("thawing processes that a previous guard froze", () => Hold.LetFormerGo(folder.HeldFiles()));
        var runs = new Runs(folder, fence, deathWatch, output, log);
        new Adoption(folder, runs, log).Run();
        var commands = new CommandRuns(folder.Mark());
        commands.KillFormer();
        var inside = new ContainerCommands(folder.Mark(), runs.Inbox);
        var holds = new Holds(folder, runs, runs.Inbox, log);

        var path = Path.GetFullPath(options.Socket ?? folder.DefaultSocket);
        using var socket = GuardSocket.Listen(path);
        folder.Announce(path, isSupervised: !options.Detach);
        using var callers = new GuardCallers(new GuardCalls(runs, commands, inside, holds, Release, log), gone => CancelAll(commands, inside, holds, gone), log);
        (inside.Answer, holds.Answer, runs.Answer) = (callers.Answer, callers.Answer, callers.Answer);
        (runs.Ended, runs.Changed) = (callers.TellEnd, callers.TellChange);
        using var stop = new WakeUp();
        var loop = new GuardLoop(socket, callers, runs, commands, deathWatch, stop, log);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => Stop(signal, loop));
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => Stop(signal, loop));
        using var hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal => signal.Cancel = true);
        log.Say($"the guard is running: pid {Environment.ProcessId}, release {Release}, socket {path}");
        Readiness.Tell(log);
        if (options.Detach)
        {
            LetGoOfStreams();
        }

        try
        {
            loop.Run();
        }
        catch (Exception failure)
        {
            log.Say($"the guard is exiting: {failure}");
            throw;
        }
        finally
        {
            CancelAll(commands, inside, holds, null);

            // Leased runs remain only if the guard itself failed, for example because it could not restart the death watch.
            runs.KillLeased();
        }

        log.Say("the guard stops");
    }

    /// <summary>
    /// An unhandled exception ends only its thread, not the parent of all instances. The fence's thread is an exception, because
    /// leases cannot be enforced without it.
    /// </summary>
    private static bool Outlives(GuardLog log, Exception failure)
    {
        var isOutlived = Thread.CurrentThread.Name is { } name && name != Fence.ThreadName;
        log.Say($"the thread '{Thread.CurrentThread.Name}' failed, {(isOutlived ? "and the guard continues" : "and the guard exits")}: {failure}");
        return isOutlived;
    }

    private static void CancelAll(CommandRuns commands, ContainerCommands inside, Holds holds, GuardCaller? caller)
    {
        holds.EndAll(caller);
        commands.CancelAll(caller);
        inside.CancelAll(caller);
    }

    // Retries briefly, because an exiting guard closes its connections before it releases the lock, and the daemon starts the
    // next guard at once.
    private static LockFile Take(GuardFolder folder)
    {
        var deadline = BootClock.NowMs() + LockPatienceMs;
        while (true)
        {
            if (LockFile.TryTake(folder.LockPath, out var holder) is { } held)
            {
                return held;
            }

            if (BootClock.NowMs() > deadline)
            {
                throw new GuardException($"another guard (pid {holder}) already serves {folder.Path}.");
            }

            _ = Sys.Poll([], 0, LockPaceMs);
        }
    }

    /// <summary>The release of this program.</summary>
    public static string Release => typeof(GuardProcess).Assembly.GetName().Version?.ToString(3) ?? "";

    private static string Reason(FenceCause cause) => cause == FenceCause.Lease ? "its lease expired" : "it did not stop within its grace period";

    private static void Stop(PosixSignalContext signal, GuardLoop loop)
    {
        signal.Cancel = true;
        loop.Stop();
    }

    private static void LetGoOfStreams()
    {
        Console.Out.WriteLine(Ready);
        _ = Sys.NewSession();
        for (var stream = 0; stream <= 2; stream++)
        {
            _ = Sys.Duplicate(NullDevice.Descriptor, stream);
        }
    }
}
