using System.Runtime.CompilerServices;
using Pryv.Internal.V1;
using Pryvd.Guard;
using Pryvd.Guard.Native;
using Pryvd.Guard.Protocol;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Runs instances through this node's guard process, either as child processes of the guard or as systemd units. Each pryvd data
/// folder has its own guard. Starts the guard if it does not respond.
/// </summary>
public sealed class GuardDriver : IDriver, IAsyncDisposable
{
    /// <summary>
    /// How long a request to pause an instance waits for an earlier pause to end. No pause lasts longer than one minute.
    /// </summary>
    private static readonly TimeSpan HoldQueueTimeout = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan HoldRetryInterval = TimeSpan.FromMilliseconds(25);

    private static readonly TimeSpan SupervisorTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SupervisorPollInterval = TimeSpan.FromMilliseconds(100);

    private readonly GuardFolder _folder;
    private readonly GuardLauncher _launcher;
    private readonly CloneIsolation _isolation;
    private readonly SemaphoreSlim _opening = new(1);
    private GuardConnection? _connection;
    private volatile string _release = GuardProcess.Release;
    private volatile bool _isDisposed;

    /// <summary>A separate connection for commands, so that hanging commands do not delay other calls.</summary>
    private GuardConnection? _commands;

    public GuardDriver(string dataDir)
        : this(dataDir, OwnProgram.Command) { }

    /// <param name="pryvdCommand">The command line that runs pryvd.</param>
    internal GuardDriver(string dataDir, IReadOnlyList<string> pryvdCommand)
    {
        _folder = GuardFolder.In(dataDir);
        _isolation = new CloneIsolation(new Core.AgentPaths(Path.GetFullPath(dataDir)));
        _launcher = new GuardLauncher(pryvdCommand, Path.GetFullPath(dataDir));
    }

    /// <summary>
    /// The pryvd version of the guard process if it differs from this daemon's version, as happens after an upgrade or downgrade.
    /// Null if the versions match or the guard's version is unknown.
    /// </summary>
    public string? OtherRelease => _release == GuardProcess.Release ? null : _release;

    public async Task<IReadOnlyList<DriverInstance>> ListAsync(CancellationToken ct)
    {
        var reply = await CallAsync(() => new GuardRequest { List = new GuardList() }, ct);
        return [.. reply.Runs.Runs.Select(GuardMessages.InstanceOf)];
    }

    public async Task<DriverInstance> StartAsync(StartRequest request, CancellationToken ct)
    {
        RequireSupported(await ConnectionAsync(ct));

        // Rejects line breaks, so that a variable value cannot inject additional settings into a systemd unit.
        if (request.Unit.FirstOrDefault(line => line.AsSpan().IndexOfAny("\0\n\r") >= 0 || line.EndsWith('\\')) is { } broken)
        {
            throw new DriverException(
                $"The unit setting {broken.Split('=')[0]} must fit on one line, but it uses a variable whose value has "
                    + "several lines or ends with a backslash. Correct the variable, or put its value in a file under "
                    + "'files'."
            );
        }

        var isolation = _isolation.For(request.Environment, request.ForwardedPorts);

        if (isolation is not null && request.Container is { Network.Mode: "" })
        {
            await CloneIsolation.CloseNodeAsync(this, ct);
        }

        var reply = await CallAsync(() => GuardMessages.RequestOf(request, isolation), ct);
        return GuardMessages.InstanceOf(reply.Run);
    }

    public Task StopAsync(InstanceId instance, long run, StopPolicy stop, CancellationToken ct)
    {
        var signal = PosixSignals.NumberOf(stop.Signal);
        if (signal == 0)
        {
            throw new DriverException($"'{stop.Signal}' is not a signal; SIGTERM, SIGINT and SIGQUIT are the usual ones.");
        }

        return CallAsync(
            () =>
                new GuardRequest
                {
                    Stop = new GuardStop
                    {
                        Component = instance.Component,
                        Ordinal = instance.Number,
                        Part = instance.Part,
                        Run = run,
                        Signal = signal,
                        GraceMs = stop.GraceMs,
                    },
                },
            ct
        );
    }

    public Task SetLeaseAsync(InstanceId instance, long run, long leaseEndBootMs, CancellationToken ct) =>
        LeaseAsync(instance, run, leaseEndBootMs, shorten: false, ct);

    public Task ShortenLeaseAsync(InstanceId instance, long run, long leaseEndBootMs, CancellationToken ct) =>
        LeaseAsync(instance, run, leaseEndBootMs, shorten: true, ct);

    public async Task<PromiserState?> SetPromisesAsync(PromiseSettings settings, CancellationToken ct) =>
        (await ConnectionAsync(ct)).Version < GuardFrames.MinVersion
            ? null
            : (await CallAsync(() => new GuardRequest { Promises = settings }, ct)).Promiser;

    public Task SetStopAsync(InstanceId instance, long run, StopPolicy stop, CancellationToken ct) =>
        CallAsync(
            () =>
                new GuardRequest
                {
                    StopPolicy = new GuardStopPolicy
                    {
                        Component = instance.Component,
                        Ordinal = instance.Number,
                        Part = instance.Part,
                        Run = run,
                        Signal = PosixSignals.NumberOf(stop.Signal),
                        GraceMs = stop.GraceMs,
                    },
                },
            ct
        );

    public async Task<string?> FindPortConflictAsync(InstanceId instance, long run, int port, CancellationToken ct)
    {
        if ((await ConnectionAsync(ct)).Version < GuardFrames.MinVersion)
        {
            return null;
        }

        var request = () =>
            new GuardRequest
            {
                Port = new GuardPort
                {
                    Component = instance.Component,
                    Ordinal = instance.Number,
                    Part = instance.Part,
                    Run = run,
                    Port = port,
                },
            };
        var stranger = (await CallAsync(request, ct)).Stranger;
        return stranger.Pid == 0 ? null : $"{stranger.Program} (pid {stranger.Pid})";
    }

    public async Task<CommandExit?> RunAsync(CommandRequest command, CancellationToken ct)
    {
        var connection = await CommandsAsync(ct);
        RequireSupported(connection);
        var isolation = _isolation.For(command.Environment, []);

        var request = new GuardRequest { Command = GuardMessages.CommandOf(command) };
        request.Command.Isolation = isolation;
        command.OnStarted?.Invoke(
            new RunningCommand(
                signal =>
                    TrySendAsync(
                        connection,
                        new GuardRequest
                        {
                            Signal = new GuardSignal { Id = request.Id, Signal = signal },
                        }
                    ),
                (columns, rows) =>
                    TrySendAsync(
                        connection,
                        new GuardRequest
                        {
                            Resize = new GuardResize
                            {
                                Id = request.Id,
                                Size = new GuardSize { Columns = columns, Rows = rows },
                            },
                        }
                    )
            )
        );
        try
        {
            var reply = await connection.CallAsync(request, TimeSpan.FromMilliseconds(command.TimeoutMs), ct);
            return new CommandExit(reply.CommandEnded.HasExitCode ? reply.CommandEnded.ExitCode : null);
        }
        catch (OperationCanceledException)
        {
            await CancelAsync(connection, request.Id);
            throw;
        }
        catch (GuardLostException e)
        {
            throw new DriverException("The connection to the guard process was lost, which ended the command.", e);
        }
    }

    public async Task<FrozenInstance> FreezeAsync(InstanceId instance, TimeSpan maxDuration, CancellationToken ct)
    {
        var deadline = Hosting.Deadline.In(HoldQueueTimeout);
        while (true)
        {
            try
            {
                return await HoldOnceAsync(instance, maxDuration, ct);
            }
            catch (DriverException rejection) when (rejection.IsBusy && !deadline.IsExpired)
            {
                await Task.Delay(HoldRetryInterval, TimeProvider.System, ct);
            }
        }
    }

    private async Task<FrozenInstance> HoldOnceAsync(InstanceId instance, TimeSpan maxDuration, CancellationToken ct)
    {
        var connection = await ConnectionAsync(ct);
        RequireSupported(connection);
        var request = new GuardRequest
        {
            Hold = new GuardHold
            {
                Component = instance.Component,
                Ordinal = instance.Number,
                LongestMs = (int)maxDuration.TotalMilliseconds,
            },
        };
        try
        {
            await connection.CallAsync(request, maxDuration, ct);
            return new FrozenInstance(() => ThawAsync(connection, request.Id));
        }
        catch (OperationCanceledException)
        {
            await ThawAsync(connection, request.Id);
            throw;
        }
        catch (GuardLostException e)
        {
            throw new DriverException("The connection to the guard process was lost, and the frozen processes have resumed.", e);
        }
    }

    public Task DiscardAsync(DriverInstance run, CancellationToken ct) =>
        run.Kept.Length == 0
            ? Task.CompletedTask
            : CallAsync(() => new GuardRequest { Discard = KeyOf(run.Instance, run.Run) }, ct);

    public Task ForgetAsync(InstanceId instance, long run, CancellationToken ct) =>
        CallAsync(() => new GuardRequest { Forget = KeyOf(instance, run) }, ct);

    private static GuardForget KeyOf(InstanceId instance, long run) =>
        new()
        {
            Component = instance.Component,
            Ordinal = instance.Number,
            Part = instance.Part,
            Run = run,
        };

    public async IAsyncEnumerable<DriverInstance> WatchAsync([EnumeratorCancellation] CancellationToken ct)
    {
        // Each watcher has its own connection, so that it is notified of every process exit.
        await using var connection = await OpenAsync(ct);
        await WatchOn(connection, ct);
        await foreach (var ended in connection.Ends.ReadAllAsync(ct))
        {
            yield return GuardMessages.InstanceOf(ended);
        }
    }

    /// <summary>Disconnects from the guard process. The guard and the instances keep running.</summary>
    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        foreach (var connection in new[] { _connection, _commands }.OfType<GuardConnection>())
        {
            await connection.DisposeAsync();
        }

        _opening.Dispose();
    }

    /// <summary>
    /// A guard runs until its machine reboots, so it can be of any release. The instances of an unsupported one keep running, and
    /// their command checks count as inconclusive, because a restart would stop them for good.
    /// </summary>
    private static void RequireSupported(GuardConnection connection)
    {
        if (connection.Version < GuardFrames.MinVersion)
        {
            throw new DriverException(
                "The guard process of this node is too old for this daemon. Restart pryvd-guard at a time when projects with "
                    + "automatic failover may be interrupted, or reboot the node: 'pryvd node roll --reboot'."
            )
            {
                IsEngineUnresponsive = true,
            };
        }
    }

    private Task<GuardReply> LeaseAsync(InstanceId instance, long run, long endBootMs, bool shorten, CancellationToken ct) =>
        CallAsync(
            () =>
                new GuardRequest
                {
                    Lease = new GuardLease
                    {
                        Component = instance.Component,
                        Ordinal = instance.Number,
                        Part = instance.Part,
                        Run = run,
                        LeaseEndBootMs = endBootMs,
                        Shorten = shorten,
                    },
                },
            ct
        );

    private static async Task WatchOn(GuardConnection connection, CancellationToken ct)
    {
        try
        {
            await connection.CallAsync(new GuardRequest { Watch = new GuardWatch() }, ct);
        }
        catch (GuardLostException)
        {
            // No action is needed: the channel of exit events completes, which tells the watcher that the connection was lost.
        }
    }

    // Calls are idempotent, so an interrupted call is retried once.
    private async Task<GuardReply> CallAsync(Func<GuardRequest> request, CancellationToken ct)
    {
        try
        {
            return await CallOnceAsync(request(), ct);
        }
        catch (GuardLostException)
        {
            return await CallAgainAsync(request(), ct);
        }
    }

    private async Task<GuardReply> CallAgainAsync(GuardRequest request, CancellationToken ct)
    {
        try
        {
            return await CallOnceAsync(request, ct);
        }
        catch (GuardLostException e)
        {
            throw new DriverException(
                $"The connection to the guard process was lost twice during one call; see {_folder.LogPath} for the cause.",
                e
            );
        }
    }

    private async Task<GuardReply> CallOnceAsync(GuardRequest request, CancellationToken ct) =>
        await (await ConnectionAsync(ct)).CallAsync(request, ct);

    private async Task<GuardConnection> ConnectionAsync(CancellationToken ct) =>
        _connection is { IsLost: false } open ? open : await ReopenAsync(() => _connection, opened => _connection = opened, ct);

    private async Task<GuardConnection> CommandsAsync(CancellationToken ct) =>
        _commands is { IsLost: false } open ? open : await ReopenAsync(() => _commands, opened => _commands = opened, ct);

    private async Task<GuardConnection> ReopenAsync(
        Func<GuardConnection?> current,
        Action<GuardConnection> store,
        CancellationToken ct
    )
    {
        await _opening.WaitAsync(ct);
        try
        {
            if (current() is { IsLost: false } opened)
            {
                return opened;
            }

            var connection = await OpenOrStartAsync(ct);
            _release = connection.Release;
            store(connection);
            return connection;
        }
        finally
        {
            _opening.Release();
        }
    }

    private static async Task<FreezeResult> ThawAsync(GuardConnection connection, ulong request)
    {
        try
        {
            var result = (
                await connection.CallAsync(new GuardRequest { LetGo = new GuardLetGo { Id = request } }, CancellationToken.None)
            ).Held;
            return new FreezeResult(TimeSpan.FromMilliseconds(result.HeldMs), result.Broken.Length > 0 ? result.Broken : null);
        }
        catch (Exception failure) when (failure is GuardLostException or DriverException)
        {
            return new FreezeResult(TimeSpan.Zero, $"the paused processes may have resumed too early: {failure.Message}");
        }
    }

    private static Task CancelAsync(GuardConnection connection, ulong request) =>
        TrySendAsync(connection, new GuardRequest { Cancel = new GuardCancel { Id = request } });

    private static async Task TrySendAsync(GuardConnection connection, GuardRequest request)
    {
        try
        {
            await connection.CallAsync(request, CancellationToken.None);
        }
        catch (Exception failure) when (failure is GuardLostException or DriverException)
        {
            // Both failures can be ignored. If the connection was lost, the command has already ended or will time out. A
            // rejection means that the guard process is too old to support this request.
        }
    }

    // Connects to the guard process. A lock ensures that only one of several concurrent callers starts a new guard process.
    private async Task<GuardConnection> OpenAsync(CancellationToken ct)
    {
        await _opening.WaitAsync(ct);
        try
        {
            return await OpenOrStartAsync(ct);
        }
        finally
        {
            _opening.Release();
        }
    }

    // Connects to the guard process, and waits for it if systemd manages it. The daemon must not start the guard itself in that
    // case, because systemd would stop the guard together with the daemon's unit.
    private async Task<GuardConnection?> FindAsync(CancellationToken ct)
    {
        for (var waited = TimeSpan.Zero; ; waited += SupervisorPollInterval)
        {
            if (await GuardConnection.TryOpenAsync(_folder.Address(), ct) is { } found)
            {
                return found;
            }

            if (waited >= SupervisorTimeout || !_folder.IsSupervised())
            {
                return null;
            }

            await Task.Delay(SupervisorPollInterval, TimeProvider.System, ct);
        }
    }

    private async Task<GuardConnection> OpenOrStartAsync(CancellationToken ct)
    {
        try
        {
            if (await FindAsync(ct) is { } found)
            {
                return found;
            }

            // Closing the connection makes its open calls retry. They must not start a guard that nobody would use.
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            await _launcher.StartAsync(ct);
            return await GuardConnection.TryOpenAsync(_folder.Address(), ct)
                ?? throw new DriverException(
                    $"The guard process was started but cannot be reached at {_folder.Address()}; see {_folder.LogPath} "
                        + "for the cause."
                );
        }
        catch (ArgumentException e)
        {
            throw new DriverException($"The socket {_folder.Address()} of the guard process cannot be used: {e.Message}", e);
        }
    }
}
