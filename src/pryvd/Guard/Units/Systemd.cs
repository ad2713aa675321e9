using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Units;

/// <summary>
/// Starts systemd units and reads their state. Each call may take seconds, so none is made on the main thread of the guard
/// process.
/// </summary>
internal sealed class Systemd(GuardFolder folder)
{
    private const int StartTimeoutMs = 5_000;
    private const int PollIntervalMs = 3;
    private const string UnitType = "Unit";
    private const string ServiceType = "Service";

    private readonly UnitNames _names = UnitNames.For(folder);

    public string NameOf(RunKey key) => _names.Unit(key.Component, key.Ordinal);

    /// <summary>
    /// Starts a systemd unit and waits until its program runs or has exited. For a unit with custom settings it waits only if the
    /// unit has a lease, which must be enforced from the start.
    /// </summary>
    /// <returns>The pid of the main process, or 0 if the unit starts asynchronously.</returns>
    /// <exception cref="GuardException">The unit could not be started and has been cleaned up.</exception>
    /// <exception cref="SystemdUnresponsiveException">The unit may be running, or may still start.</exception>
    public int Start(GuardUnitOrder request, RunKey key, string marker)
    {
        RequireExecutable(request.Order);
        using var bus = SystemBus.Open();
        var environment = EnvironmentFile.Write(folder.EnvironmentOf(key), request.Order.Environment.Append(marker));
        var keepEnvironmentFile = false;
        try
        {
            var unit = NameOf(key);
            var deadline = BootClock.NowMs() + StartTimeoutMs;
            UnitDropIn.Write(unit, request);
            StartReplacingLeftovers(bus, unit, deadline, () => bus.Call("StartTransientUnit", message =>
                {
                    message.Text(unit).Text("fail");
                    UnitProperties.Append(message, request, key, environment.Path, _names.Slice);
                    message.Array("(sa(sv))", _ => { });
                }));

            var pid =
                request.Settings.Count > 0 && !request.Order.HasLeaseEndBootMs
                    ? 0
                    : WaitForMainProcess(bus, unit, deadline, request.Order);

            // Keep the environment file of a unit with custom settings, because the unit's stop commands read it too.
            keepEnvironmentFile = request.Settings.Count > 0;
            return pid;
        }
        finally
        {
            if (!keepEnvironmentFile)
            {
                environment.Dispose();
            }
        }
    }

    /// <summary>Requests a stop according to the unit's own settings, without waiting for it.</summary>
    /// <exception cref="SystemdUnresponsiveException">systemd is unreachable.</exception>
    public static void Stop(string unit)
    {
        using var bus = SystemBus.Open();
        _ = bus.Call("StopUnit", message => message.Text(unit).Text("replace"));
    }

    /// <summary>Sends a signal to the main process of a unit, or to all its processes.</summary>
    /// <returns>False if systemd knows no such process.</returns>
    /// <exception cref="SystemdUnresponsiveException">systemd is unreachable.</exception>
    public static bool Signal(string unit, bool isForAll, int signal)
    {
        using var bus = SystemBus.Open();
        return bus.Call("KillUnit", message => message.Text(unit).Text(isForAll ? "all" : "main").Number('i', signal)) is null;
    }

    /// <summary>Whether the unit is loaded. systemd unloads a unit that never started.</summary>
    /// <exception cref="SystemdUnresponsiveException">systemd is unreachable.</exception>
    public static bool IsLoaded(string unit)
    {
        using var bus = SystemBus.Open();
        return bus.Text(SystemBus.PathOf(unit), UnitType, "LoadState") == "loaded";
    }

    /// <summary>
    /// Stops or resets a unit that has exited, so that systemd can unload it. Returns true once the unit is inactive.
    /// </summary>
    /// <exception cref="SystemdUnresponsiveException">systemd is unreachable.</exception>
    public static bool TryRelease(string unit, UnitState state)
    {
        using var bus = SystemBus.Open();
        Release(bus, unit, state);
        return Read(bus, unit).IsInactive;
    }

    /// <exception cref="SystemdUnresponsiveException">systemd is unreachable.</exception>
    public static UnitState Read(string unit)
    {
        using var bus = SystemBus.Open();
        return Read(bus, unit);
    }

    /// <summary>
    /// Stops or resets an exited unit, so that systemd can unload it. The caller must read the exit status first, because
    /// unloading discards it.
    /// </summary>
    /// <exception cref="SystemdUnresponsiveException">systemd is unreachable.</exception>
    public static void Release(string unit, UnitState state)
    {
        using var bus = SystemBus.Open();
        Release(bus, unit, state);
    }

    /// <summary>Kills all processes of a unit. Its exit status can still be read afterwards.</summary>
    /// <exception cref="SystemdUnresponsiveException">systemd is unreachable.</exception>
    public static void Kill(string unit)
    {
        using var bus = SystemBus.Open();
        _ = bus.Call("KillUnit", message => message.Text(unit).Text("all").Number('i', PosixSignals.Kill));
    }

    /// <summary>Terminates a unit that should not exist. Call repeatedly until it returns true.</summary>
    /// <exception cref="SystemdUnresponsiveException">systemd is unreachable.</exception>
    public static bool TryTerminate(string unit)
    {
        using var bus = SystemBus.Open();
        Terminate(bus, unit);
        return Read(bus, unit).IsInactive;
    }

    // Terminates a unit. Asking systemd to stop the unit also cancels a start that is still queued.
    private static void Terminate(SystemBus bus, string unit)
    {
        _ = bus.Call("KillUnit", message => message.Text(unit).Text("all").Number('i', PosixSignals.Kill));
        _ = bus.Call("StopUnit", message => message.Text(unit).Text("replace"));
        _ = bus.Call("ResetFailedUnit", message => message.Text(unit));
    }

    private static UnitState Read(SystemBus bus, string unit)
    {
        // Read ActiveState before the other properties. systemd changes ActiveState last, so the other values are then at least
        // as recent.
        var path = SystemBus.PathOf(unit);
        var active = bus.Text(path, UnitType, "ActiveState");
        return new UnitState(
            active,
            bus.Text(path, UnitType, "SubState"),
            bus.Text(path, ServiceType, "Result"),
            bus.Number(path, UnitType, "ActiveEnterTimestampMonotonic", 't') > 0,
            (int)bus.Number(path, ServiceType, "ExecMainPID", 'u'),
            (int)bus.Number(path, ServiceType, "ExecMainCode", 'i'),
            (int)bus.Number(path, ServiceType, "ExecMainStatus", 'i')
        );
    }

    private static void Release(SystemBus bus, string unit, UnitState state)
    {
        if (state.Active == "failed")
        {
            _ = bus.Call("ResetFailedUnit", message => message.Text(unit));
        }
        else if (state.HasExited)
        {
            _ = bus.Call("StopUnit", message => message.Text(unit).Text("replace"));
        }
    }

    // Starts the systemd unit. If an old unit with the same name has exited, unloads it and retries. If the old unit still runs
    // in pryvd's own slice, it is left over from an unconfirmed start, so terminates it and retries. Any other old unit is not
    // ours, and the start fails.
    private void StartReplacingLeftovers(SystemBus bus, string unit, long deadline, Func<BusRejection?> start)
    {
        while (start() is { } rejection)
        {
            if (!rejection.IsUnitExists)
            {
                throw new GuardException($"systemd refused to start {unit}: {rejection.Message}");
            }

            if (BootClock.NowMs() > deadline)
            {
                throw new GuardException(
                    $"{unit} already exists and was not started by this guard. Stop it: systemctl stop {unit}"
                );
            }

            var state = Read(bus, unit);
            var isOwn = bus.Text(SystemBus.PathOf(unit), ServiceType, "Slice") == _names.Slice;
            if (!state.IsRunning)
            {
                Release(bus, unit, state);
            }
            else if (isOwn)
            {
                Terminate(bus, unit);
            }

            if (state.IsInactive && isOwn)
            {
                MoveLeftoversToScope(bus, unit);
            }

            Sleep();
        }
    }

    /// <summary>
    /// Moves a unit's leftover processes to a separate systemd scope, which ends when they exit. With KillMode=process, such
    /// processes outlive the main process and would keep the unit loaded.
    /// </summary>
    private void MoveLeftoversToScope(SystemBus bus, string unit)
    {
        if (ProcessesOf(unit) is [var first, ..] leftovers)
        {
            _ = bus.Call("StartTransientUnit", message =>
            {
                message
                    .Text(
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"{Path.GetFileNameWithoutExtension(unit)}-left-{first}.scope"
                        )
                    )
                    .Text("fail");
                message.Array("(sv)", list =>
                    list.Property("Description", "s", v => v.Text($"Processes left running by {unit}"))
                        .Property("Slice", "s", v => v.Text(_names.Slice))
                        .Property("PIDs", "au", v => v.Array("u", pids => leftovers.ForEach(pid => pids.Number('u', pid))))
                );
                message.Array("(sa(sv))", _ => { });
            });
        }
    }

    /// <summary>Returns the pids of the unit's processes, oldest first.</summary>
    public static List<int> ProcessesOf(string unit) =>
        [
            .. ProcessTable
                .All()
                .Where(process => ProcessTable.ControlGroupsOf(process.Pid).Contains("/" + unit, StringComparison.Ordinal))
                .OrderBy(process => process.Stat.StartTicks)
                .Select(process => process.Pid),
        ];

    /// <summary>
    /// Returns the pid of a running unit's main process, or 0 if no process is left. Falls back to the oldest process if systemd
    /// has no main pid, for example when a program daemonizes without a pid file.
    /// </summary>
    public static int MainOf(string unit, UnitState state) =>
        state.Pid > 0 && ProcessTable.Find(state.Pid) is not null ? state.Pid : ProcessesOf(unit).FirstOrDefault();

    private static int WaitForMainProcess(SystemBus bus, string unit, long deadline, GuardOrder request)
    {
        while (true)
        {
            var state = Read(bus, unit);
            if (state.StartFailure is { } failure)
            {
                WaitUntilReleased(bus, unit, deadline);
                throw new GuardException(
                    $"{request.Command[0]} could not be started as {unit}: {failure}. For systemd's log: journalctl -u {unit} -n 5"
                );
            }

            if (!state.IsStarting && state.Pid > 0)
            {
                return state.Pid;
            }

            if (BootClock.NowMs() > deadline)
            {
                Terminate(bus, unit);
                WaitUntilReleased(bus, unit, BootClock.NowMs() + StartTimeoutMs);
                throw new GuardException(
                    $"{request.Command[0]} did not start within {StartTimeoutMs / 1000} s as {unit}; it is '{state.Active}'."
                );
            }

            Sleep();
        }
    }

    private static void WaitUntilReleased(SystemBus bus, string unit, long deadline)
    {
        while (Read(bus, unit) is { IsInactive: false } state && BootClock.NowMs() <= deadline)
        {
            Release(bus, unit, state);
            Sleep();
        }
    }

    // Checks that the executable, the working directory and the user exist. This produces clearer errors than systemd, which
    // reports only which step failed.
    private static void RequireExecutable(GuardOrder request)
    {
        ExecutableCheck.RequirePath(request.Command[0]);
        if (!File.Exists(request.Command[0]))
        {
            throw new GuardException(
                $"{request.Command[0]} could not be started: no such file. Check the path, and that its package is installed on this node."
            );
        }

        if (!Directory.Exists(request.WorkingDirectory))
        {
            throw new GuardException($"The working directory {request.WorkingDirectory} cannot be entered: no such folder.");
        }

        if (request.User.Length > 0)
        {
            _ = Spawner.RequireUser(request.User);
        }
    }

    private static void Sleep() => _ = Sys.Poll([], 0, PollIntervalMs);
}
