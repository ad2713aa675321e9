using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json;
using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryvd.Agent;
using Pryvd.Agent.Monitoring;
using Pryvd.Api;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.LogCollection;
using Pryvd.Membership;
using Pryvd.Operations.Work;
using Pryvd.Sessions;
using Pryvd.Store;
using Pryvd.Web;
using Serilog.Core;
using Serilog.Extensions.Logging;

namespace Pryvd;

/// <summary>
/// The composition root of the daemon. Startup locks the data folder before reading anything. It opens the local socket before
/// the node connects to its cluster, so that status requests are answered immediately. Shutdown runs in reverse order.
/// </summary>
[SupportedOSPlatform("linux")]
public static class Daemon
{
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// A disk that does not respond within this timeout is considered hung. The timeout is long because a busy disk may take
    /// seconds. A leader with a slow disk gives up its leadership before this timeout expires.
    /// </summary>
    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Runs the daemon until it is stopped.</summary>
    /// <param name="reloadConfig">Reloads the configuration on SIGHUP.</param>
    /// <param name="stop">Stops the daemon, as SIGTERM does.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> Run(DaemonOptions options, Func<ConfigResult> reloadConfig, CancellationToken stop)
    {
        var level = new LoggingLevelSwitch(options.LogLevel);
        var own = new DaemonLogSink(options.DataDir);
        using var log = LogSetup.Create(level, options.LogFormat, own);
        try
        {
            return await RunAsync(options, reloadConfig, level, log, own, stop);
        }
        catch (Exception failure)
            when (failure
                    is StartupException
                        or IdentityException
                        or StoreException
                        or DiskException
                        or LogDamageException
                        or LogVersionException
                        or InvariantException
                        or JsonException
                        or IOException
            )
        {
            log.Fatal(
                failure is StartupException
                    ? "pryvd cannot start: {Reason}"
                    : "pryvd cannot start with the data in {Folder}: {Reason}",
                failure is StartupException ? [failure.Message] : [options.DataDir, failure.Message]
            );
            return 1;
        }
    }

    private static async Task<int> RunAsync(
        DaemonOptions options,
        Func<ConfigResult> reloadConfig,
        LoggingLevelSwitch level,
        Serilog.ILogger log,
        DaemonLogSink own,
        CancellationToken stop
    )
    {
        using var loggers = new SerilogLoggerFactory(log);
        DiskReserve.Current = DiskReserve.In(options.DataDir);
        DataFolderCheck.Prepare(options.DataDir);
        using var dataDirLock = DataFolderLock.Acquire(options.DataDir);
        DataVersion.Claim(options.DataDir, ProgramVersion.Full);
        using var socket = SocketFile.Acquire(options.Socket, options.SocketGroup);

        var systemd = ServiceManager.FromEnvironment(log);
        await using var node = new NodeServices(options, loggers.CreateLogger("pryvd"), systemd.IsEnabled);
        var host = node.Host;
        var remoteCallers = RemoteAccess.Create(options, log);
        node.RegisterSessionTasks(own, remoteCallers?.ExpiresAt);

        using var watchdog = systemd.StartWatchdog(() => IsAlive(host), TimeProvider.System);
        using var reload = new ConfigReloader(systemd, reloadConfig, options, level, () => ServiceStatus.Describe(host), log);
        _ = new DiskMonitor(host).Periodic.RunAsync(host.Clock, host.Fatal, stop);

        await using var listeners = new DaemonListeners(node, log);
        await listeners.StartAsync(socket, remoteCallers);
        await host.StartAsync();
        systemd.LockProgram();
        await using var service = ServiceStatus.Start(systemd, reload.Status, host.Clock);
        using var joining = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var join = AutoJoinAsync(host, joining.Token);
        using var memory = IdleGarbageCollector.Start();
        log.Information(
            "pryvd {Version} is running: socket {Socket}, peer port {Listen}, reachable at {Address}",
            LocalNodeInfo.Version,
            options.Socket,
            options.Listen,
            host.Address
        );

        var exit = await UntilStoppedAsync(host, log, stop);

        systemd.Stopping();
        node.Health.Stop();
        await joining.CancelAsync();
        await join;
        if (exit == 0 && MachineState.IsShuttingDown())
        {
            // The leader that remains must hear of the shutdown, or it would take it for a failure and replace the standbys.
            await HandOverAsync(host, log);
            await ShutDownMachineAsync(node.Agent, systemd);
        }
        else if (exit == 0)
        {
            await node.Agent.PrepareStopAsync();
        }

        await HandOverAsync(host, log);
        await listeners.StopAsync();
        await host.DisposeAsync();
        return exit;
    }

    private static async Task ShutDownMachineAsync(NodeAgent agent, ServiceManager systemd)
    {
        await agent.ShutDownMachineAsync(systemd.Extend);
        if (agent.Context is { } parts)
        {
            await LastRounds.RunAsync(parts.Session, systemd.Extend);
        }
    }

    /// <summary>
    /// Liveness check for the systemd watchdog. Passes if the node's main loop is making progress and the disk is responding.
    /// </summary>
    internal static bool IsAlive(NodeHost host) =>
        host.Phase != NodePhase.Running
        || host.Session is not { } session
        || (Stopwatch.GetElapsedTime(session.LastStepTimestamp) < StallTimeout && session.DiskStallTime < DiskTimeout);

    private static async Task AutoJoinAsync(NodeHost host, CancellationToken stop)
    {
        try
        {
            await AutoJoin.RunAsync(host, stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The daemon is stopping, which cancelled the join. The daemon resumes joining the cluster at its next start.
        }
        catch (Exception failure)
        {
            host.Fail(failure);
        }
    }

    private static async Task<int> UntilStoppedAsync(NodeHost host, Serilog.ILogger log, CancellationToken stop)
    {
        var stopRequested = new TaskCompletionSource();
        using var onStop = stop.Register(stopRequested.SetResult);
        var ended = await Task.WhenAny(stopRequested.Task, host.Fatal);
        if (ended == stopRequested.Task)
        {
            return 0;
        }

        log.Fatal("pryvd is stopping because its state may be corrupt: {Reason}", (await host.Fatal).Message);
        return 1;
    }

    /// <summary>Transfers leadership, so that a planned stop does not cause an election.</summary>
    private static async Task HandOverAsync(NodeHost host, Serilog.ILogger log)
    {
        if (host.Session is not MemberSession { Leads: true } session || session.Runner.Status.Configuration.Voters.Count() <= 1)
        {
            return;
        }

        if (await LeaveFlow.HandOverAsync(session, CancellationToken.None))
        {
            log.Information("Leadership was handed over before the stop");
        }
        else
        {
            log.Warning(
                "Leadership could not be handed over before the stop: no other voter took over in time. The other "
                    + "voters will elect a leader after the election timeout"
            );
        }
    }
}
