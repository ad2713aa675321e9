using Pryv.Internal.V1;
using Pryvd.Guard.Isolation;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Starts an instance's program: validates the request, writes the process record to disk, starts the process and sets up
/// monitoring.
/// </summary>
internal sealed partial class Runs
{
    private GuardRun Start(GuardOrder request, bool isOnHost, Func<Run, int> start) =>
        Find(request) is { } known ? known.Record.Run : StartNew(request, RequireNew(request, isOnHost), start).Record.Run;

    /// <summary>Returns the process that an earlier identical request started, or null.</summary>
    public Run? Find(GuardOrder request) => Find(KeyOf(request));

    private static RunKey KeyOf(GuardOrder request) => new(request.Component, request.Ordinal, request.Run, request.Part);

    /// <summary>Validates a new start request and returns its key.</summary>
    /// <param name="isOnHost">Whether the executable runs on the host, not in a container.</param>
    /// <exception cref="GuardException">The program cannot be started now.</exception>
    private RunKey RequireNew(GuardOrder request, bool isOnHost)
    {
        if (
            ((isOnHost ? StartRequestValidator.ValidateForHost(request) : null) ?? StartRequestValidator.Validate(request)) is
            { } fault
        )
        {
            throw new GuardException(fault);
        }

        RequireStartable(request, KeyOf(request));
        return KeyOf(request);
    }

    private void RequireStartable(GuardOrder request, RunKey key)
    {
        bool Blocks(Run run) =>
            run.Key.Run > key.Run || (run.IsAlive && (request.Slot == GuardSlot.None || request.Slot == run.Record.Run.Slot));
        if (All.FirstOrDefault(run => run.Key.IsSameInstance(key) && Blocks(run)) is { } other)
        {
            throw new GuardException(
                other.IsAlive
                    ? $"{other.Key} of the same instance is still running: stop it before {key} is started."
                    : $"The start request for {key} is outdated: {other.Key} has a higher sequence number."
            );
        }

        if (Alive.Count() >= MaxAlive || _runs.Count >= MaxRetained)
        {
            throw new GuardException(
                $"{Alive.Count()} processes are running and {_runs.Count} are tracked, but a node allows at most "
                    + $"{MaxAlive} running and {MaxRetained} tracked processes. Remove the records of exited processes."
            );
        }

        if (request.HasLeaseEndBootMs && request.LeaseEndBootMs <= BootClock.NowMs())
        {
            throw new GuardException($"The lease of {key} has already expired: request a new one.");
        }
    }

    private Run StartNew(GuardOrder request, RunKey key, Func<Run, int> start)
    {
        var record = NewRecord(request);
        var file = RunFile.Create(folder.RunFileOf(key), record);
        var run = new Run(key, record, file);
        try
        {
            if (run.IsLeased)
            {
                deathWatch.EnsureStarted();
            }

            record.Run.Pid = start(run);
        }
        catch (GuardException)
        {
            run.Pipes?.Remove();
            file.Delete();
            throw;
        }

        _runs[key] = run;
        output.BeginRun(run.Logs);
        if (run.Record.Run.Pid > 0)
        {
            OnStarted(run);
        }

        return run;
    }

    private int Spawn(Run run, GuardOrder request)
    {
        run.IsChild = true;
        run.Pipes = OutputPipes.Create(folder.PipesOf(run.Key));
        var environment = request.Environment.Append(MarkerOf(run.Key));
        return Sandbox.Spawn(request.Isolation, Alive, () => Spawner.Spawn(request, environment, run.Pipes));
    }

    private void OnStarted(Run run)
    {
        var pid = run.Record.Run.Pid;
        if (run.HasSettings && ProcessTable.Find(pid) is { } stat)
        {
            // Record the actual process group. For a daemonized program, the group id may differ from the pid of the main
            // process.
            run.Record.Group = stat.Group;
        }

        var cell = run is { IsLeased: true, IsContainer: true } ? LeaseCell.TryCreate(pid) : null;
        run.Record.Run.LeaseCell = cell?.Path ?? "";
        fence.Add(run.Key, run.Group, run.IsLeased ? run.Record.Run.LeaseEndBootMs : null, cell);
        if (run.IsLeased)
        {
            deathWatch.Add(run.Group);
        }

        run.Pipes?.CloseEnds();
        run.Process = ProcessHandle.Open(pid);
        run.Record.StartTicks = ProcessTable.Find(pid)?.StartTicks ?? 0;
        AddOutput(run);
        StartForwarding(run);
        Save(run);
        var startedAs = run switch
        {
            { IsUnit: true } => $"{run.Record.Run.Unit}, ",
            { IsContainer: true } => $"{run.Record.Run.Container}, ",
            _ => "",
        };
        log.Log($"{run.Key} started as {startedAs}process {pid}");
        if (run.Process is null && run.IsUnit)
        {
            UnitEnded(run);
        }
    }

    private static GuardRecord NewRecord(GuardOrder request)
    {
        var run = new GuardRun
        {
            Component = request.Component,
            Ordinal = request.Ordinal,
            Part = request.Part,
            Generation = request.Generation,
            Run = request.Run,
            SpecVersion = request.SpecVersion,
            Restart = request.Restart,
            StartedBootMs = BootClock.NowMs(),
            StopSignal = request.StopSignal,
            StopGraceMs = request.StopGraceMs,
            Slot = request.Slot,
        };
        if (request.HasLeaseEndBootMs)
        {
            run.LeaseEndBootMs = request.LeaseEndBootMs;
        }

        return new GuardRecord
        {
            BootId = ProcessTable.BootId,
            Run = run,
            LogFolder = request.LogFolder,
            LogFileBytes = request.LogFileBytes,
            LogFiles = request.LogFiles,
            Forwarding = request.Isolation?.Forwarding,
        };
    }
}
