using Pryv.Internal.V1;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>Starts runs: checks whether a run may start, writes its record, starts its process, and sets up everything that watches it.</summary>
internal sealed partial class Runs
{
    private GuardRun Start(GuardOrder order, bool isOutside, Func<Run, int> begin) =>
        Find(order) is { } known ? known.Record.Run : StartNew(order, RequireNew(order, isOutside), begin).Record.Run;

    /// <summary>Returns the run that an earlier identical request started, or null.</summary>
    public Run? Find(GuardOrder order) => Find(KeyOf(order));

    private static RunKey KeyOf(GuardOrder order) => new(order.Component, order.Ordinal, order.Run, order.Part);

    /// <param name="order">A request for a run that does not exist yet.</param>
    /// <param name="isOutside">Whether the executable runs on the host, not in a container.</param>
    /// <exception cref="GuardException">The run cannot be started now.</exception>
    private RunKey RequireNew(GuardOrder order, bool isOutside)
    {
        if (((isOutside ? OrderCheck.FaultOutside(order) : null) ?? OrderCheck.Fault(order)) is { } fault)
        {
            throw new GuardException(fault);
        }

        RequireTurn(order, KeyOf(order));
        return KeyOf(order);
    }

    private void RequireTurn(GuardOrder order, RunKey key)
    {
        if (_runs.Values.FirstOrDefault(r => r.Key.IsSameInstance(key) && (r.IsAlive || r.Key.Run > key.Run)) is { } other)
        {
            throw new GuardException(other.IsAlive
                ? $"{other.Key} of the same instance is still alive: stop it before {key} is started."
                : $"{key} is older than {other.Key}: each start needs a higher number than all before.");
        }

        if (Alive.Count() >= MostAlive || _runs.Count >= MostKept)
        {
            throw new GuardException($"{Alive.Count()} runs are alive and {_runs.Count} are kept; at most {MostAlive} and {MostKept} are possible on one node. Forget ended ones.");
        }

        if (order.HasLeaseEndBootMs && order.LeaseEndBootMs <= BootClock.NowMs())
        {
            throw new GuardException($"The lease of {key} has already expired: request a new one.");
        }
    }

    private Run StartNew(GuardOrder order, RunKey key, Func<Run, int> begin)
    {
        var record = NewRecord(order);
        var file = RunFile.Create(folder.RunFileOf(key), record);
        var run = new Run(key, record, file);
        try
        {
            if (run.IsLeased)
            {
                deathWatch.Ready();
            }

            record.Run.Pid = begin(run);
        }
        catch (GuardException)
        {
            run.Pipes?.Remove();
            file.Delete();
            throw;
        }

        _runs[key] = run;
        output.Begin(run.Logs);
        if (run.Record.Run.Pid > 0)
        {
            Began(run);
        }

        return run;
    }

    private int Spawn(Run run, GuardOrder order)
    {
        run.IsChild = true;
        run.Pipes = OutputPipes.Create(folder.PipesOf(run.Key));
        return Spawner.Spawn(order, order.Environment.Append(MarkOf(run.Key)), run.Pipes);
    }

    private void Began(Run run)
    {
        var pid = run.Record.Run.Pid;
        if (run.HasSettings && ProcessTable.Find(pid) is { } facts)
        {
            // A program that has daemonized is not necessarily the leader of its process group.
            run.Record.Group = facts.Group;
        }

        fence.Add(run.Key, run.Group, run.IsLeased ? run.Record.Run.LeaseEndBootMs : null);
        if (run.IsLeased)
        {
            deathWatch.Add(run.Group);
        }

        run.Pipes?.CloseEnds();
        run.Process = ProcessHandle.Open(pid);
        run.Record.StartTicks = ProcessTable.Find(pid)?.StartTicks ?? 0;
        AddOutput(run);
        Save(run);
        var startedAs = run switch
        {
            { IsUnit: true } => $"{run.Record.Run.Unit}, ",
            { IsContainer: true } => $"{run.Record.Run.Container}, ",
            _ => "",
        };
        log.Say($"{run.Key} started as {startedAs}process {pid}");
        if (run.IsChild)
        {
            MemoryPriority.GiveBack(pid);
        }
        else if (run.Process is null && run.IsUnit)
        {
            UnitEnded(run);
        }
    }

    private static GuardRecord NewRecord(GuardOrder order)
    {
        var run = new GuardRun
        {
            Component = order.Component,
            Ordinal = order.Ordinal,
            Part = order.Part,
            Generation = order.Generation,
            Run = order.Run,
            SpecVersion = order.SpecVersion,
            Restart = order.Restart,
            StartedBootMs = BootClock.NowMs(),
            StopSignal = order.StopSignal,
            StopGraceMs = order.StopGraceMs,
        };
        if (order.HasLeaseEndBootMs)
        {
            run.LeaseEndBootMs = order.LeaseEndBootMs;
        }

        return new GuardRecord
        {
            BootId = ProcessTable.BootId, Run = run, LogFolder = order.LogFolder, LogFileBytes = order.LogFileBytes, LogFiles = order.LogFiles,
        };
    }
}
