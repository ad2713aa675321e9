using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json;
using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryvd.Agent;
using Pryvd.Agent.Measuring;
using Pryvd.Api;
using Pryvd.Collecting;
using Pryvd.Guard;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Operations.Work;
using Pryvd.Sessions;
using Pryvd.Store;
using Pryvd.Web;
using Serilog.Core;
using Serilog.Extensions.Logging;

namespace Pryvd;

/// <summary>
/// The composition root of the daemon. The order: the lock on the data folder before anything is read, the socket before the
/// membership, so that status answers from the first moment on; closing goes the other way round.
/// </summary>
[SupportedOSPlatform("linux")]
public static class Daemon
{
    private static readonly TimeSpan StallLimit = TimeSpan.FromSeconds(5);

    /// <summary>A busy disk may take seconds, and a leader has made way by then; this long is a disk that hangs.</summary>
    private static readonly TimeSpan DiskLimit = TimeSpan.FromSeconds(15);

    /// <summary>Runs until stopped.</summary>
    /// <param name="options">How this node runs.</param>
    /// <param name="reread">Reads the configuration again, when SIGHUP asks for it.</param>
    /// <param name="stop">Ends it, as SIGTERM does.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> Run(DaemonOptions options, Func<ConfigResult> reread, CancellationToken stop)
    {
        var level = new LoggingLevelSwitch(options.LogLevel);
        var own = new OwnLog(options.DataDir);
        using var log = LogSetup.Create(level, options.LogFormat, own);
        try
        {
            return await RunAsync(options, reread, level, log, own, stop).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is StartupException or IdentityException or StoreException or DiskException or LogDamageException or LogVersionException or InvariantException or JsonException or IOException)
        {
            log.Fatal(
                failure is StartupException ? "pryvd cannot start: {Reason}" : "pryvd cannot start with what is in {Folder}: {Reason}",
                failure is StartupException ? [failure.Message] : [options.DataDir, failure.Message]);
            return 1;
        }
    }

    private static async Task<int> RunAsync(
        DaemonOptions options, Func<ConfigResult> reread, LoggingLevelSwitch level, Serilog.ILogger log, OwnLog own, CancellationToken stop)
    {
        using var loggers = new SerilogLoggerFactory(log);
        Reserve.Own = Reserve.In(options.DataDir);
        DataFolderGuard.Prepare(options.DataDir);
        using var held = InstanceLock.Take(options.DataDir);
        DataVersion.Claim(options.DataDir, ProgramVersion.Full);
        using var socket = SocketFile.Take(options.Socket, options.SocketGroup);

        var systemd = ServiceManager.FromEnvironment(log);
        await using var node = new NodeServices(options, loggers.CreateLogger("pryvd"), systemd.IsEnabled);
        var host = node.Host;
        var remoteCallers = RemoteCallers.Of(options, log);
        node.RegisterSessionTasks(own, remoteCallers?.Until);

        using var watchdog = systemd.SignLife(() => IsAlive(host), TimeProvider.System);
        using var reload = new Reload(systemd, reread, options, level, () => ServiceStatus.Of(host), log);
        _ = new DiskWatch(host).Periodic.RunAsync(host.Clock, host.Fatal, stop);

        await using var listeners = new DaemonListeners(node, log);
        await listeners.StartAsync(socket, remoteCallers);
        await host.StartAsync();
        await using var service = ServiceStatus.Begin(systemd, reload.Status, host.Clock);
        using var joining = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var join = JoinByItselfAsync(host, joining.Token);
        using var memory = QuietCollection.Start();
        log.Information("pryvd {Version} runs: socket {Socket}, peer port {Listen}, reached at {Address}", NodeFacts.Version, options.Socket, options.Listen, host.Address);

        var exit = await UntilStoppedAsync(host, log, stop);

        systemd.Stopping();
        node.Health.Stop();
        await joining.CancelAsync();
        await join;
        if (exit == 0)
        {
            await (MachineState.IsEnding() ? ShutDownMachineAsync(node.Agent, systemd) : node.Agent.PrepareStopAsync());
        }

        await HandOverAsync(host, log);
        await listeners.StopAsync();
        await host.DisposeAsync();
        return exit;
    }

    private static async Task ShutDownMachineAsync(NodeAgent agent, ServiceManager systemd)
    {
        await agent.EndMachineAsync(systemd.Extend);
        if (agent.Parts is { } parts)
        {
            await LastRounds.RunAsync(parts, systemd.Extend);
        }
    }

    /// <summary>Whether the loop that matters still turns and the disk still answers; systemd's watchdog asks.</summary>
    internal static bool IsAlive(NodeHost host) =>
        host.Standing != NodeStanding.Running || host.Session is not { } session
        || (Stopwatch.GetElapsedTime(session.LastStepTimestamp) < StallLimit && session.DiskSilence < DiskLimit);

    private static async Task JoinByItselfAsync(NodeHost host, CancellationToken stop)
    {
        try
        {
            await AutoJoin.RunAsync(host, stop).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The daemon stops; the next start goes on with it.
        }
        catch (Exception failure)
        {
            host.Fail(failure);
        }
    }

    private static async Task<int> UntilStoppedAsync(NodeHost host, Serilog.ILogger log, CancellationToken stop)
    {
        var asked = new TaskCompletionSource();
        using var onStop = stop.Register(asked.SetResult);
        var ended = await Task.WhenAny(asked.Task, host.Fatal).ConfigureAwait(false);
        if (ended == asked.Task)
        {
            return 0;
        }

        log.Fatal("pryvd stops, because it could not rely on what it has any more: {Reason}", (await host.Fatal.ConfigureAwait(false)).Message);
        return 1;
    }

    /// <summary>A planned stop costs no election.</summary>
    private static async Task HandOverAsync(NodeHost host, Serilog.ILogger log)
    {
        if (host.Session is not MemberSession { Leads: true } session || session.Runner.Status.Configuration.Voters.Count() <= 1)
        {
            return;
        }

        if (await LeaveFlow.HandOverAsync(session, CancellationToken.None).ConfigureAwait(false))
        {
            log.Information("Leadership was handed over before the stop");
        }
        else
        {
            log.Warning("Leadership could not be handed over before the stop: no other voter took it in time. The others elect a leader when this one is silent");
        }
    }
}
