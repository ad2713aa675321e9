using Pryv.Internal.V1;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Takes over the processes left running by the previous guard process. Those that need a lease are killed, and the rest are
/// monitored again. A process is recognized by its start time or, if that was not saved, by an environment variable.
/// </summary>
internal sealed class RunAdopter(GuardFolder folder, Runs runs, GuardLog log)
{
    public void Run()
    {
        foreach (var path in folder.RunFiles())
        {
            if (RunKey.Parse(Path.GetFileName(path)) is { } key)
            {
                Adopt(key, path);
            }
        }

        RemoveOrphanedPipes();
        var needed = runs.Alive.Where(run => run.HasSettings).Select(run => folder.EnvironmentOf(run.Key)).ToHashSet();
        foreach (var environment in folder.EnvironmentFiles().Where(path => !needed.Contains(path)))
        {
            File.Delete(environment);
        }

        runs.KillStrays();
    }

    private void Adopt(RunKey key, string path)
    {
        var (file, record) = RunFile.Open(path);
        if (record is null || RunKey.From(record.Run) != key)
        {
            AdoptDamaged(key, file);
            return;
        }

        FindProcess(key, record);
        if (record.Run is { Pid: 0, Container: "" } && !IsStartingUnit(record))
        {
            log.Log($"{key} was not started: the previous guard process exited first");
            file.Delete();
            return;
        }

        if (!IsOfThisBoot(record) && record.Run.End is { } end)
        {
            // The program ended before the last reboot. Its timestamps count from the previous boot, so shift them or they would
            // appear to be in the future.
            record.Run.StartedBootMs -= end.EndedBootMs;
            end.EndedBootMs = 0;
        }

        Adopt(new Run(key, record, file) { Process = record.Run.End is null ? ProcessOf(record) : null });
    }

    private void Adopt(Run run)
    {
        if (run.Process is { } process)
        {
            run.Pipes = run.IsUnit || run.IsContainer ? null : OutputPipes.Reopen(folder.PipesOf(run.Key));
            runs.Adopt(run);
            log.Log($"{run.Key} is adopted as process {process.Pid}");
            if (run.IsLeased)
            {
                _ = Sys.Kill(-run.Group, PosixSignals.Kill);
            }
        }
        else
        {
            runs.Adopt(run);
            if (!run.IsUnit && !run.IsContainer)
            {
                EndLost(run);
            }
        }
    }

    private void EndLost(Run run)
    {
        if (!run.IsAlive)
        {
            return;
        }

        // Other processes in the group may have outlived the main process. If its pid is in use again, they have all exited,
        // because the kernel reuses the pid only then.
        if (IsOfThisBoot(run.Record) && ProcessTable.Find(run.Record.Run.Pid) is null)
        {
            if (!run.IsLeased)
            {
                run.Pipes = OutputPipes.Reopen(folder.PipesOf(run.Key));
                runs.AdoptRemaining(run);
                return;
            }

            _ = Sys.Kill(-run.Record.Run.Pid, PosixSignals.Kill);
        }

        runs.End(run, RunEnds.Lost(BootClock.NowMs()));
    }

    // Handles a damaged process record by killing all processes that belong to it. They cannot be left running, because it is
    // unknown whether they need a lease.
    private void AdoptDamaged(RunKey key, RunFile file)
    {
        log.Log($"the state file of {key} is damaged, so its remaining processes are killed");
        var record = new GuardRecord
        {
            BootId = ProcessTable.BootId,
            Run = new GuardRun
            {
                Component = key.Component,
                Ordinal = key.Ordinal,
                Run = key.Run,
            },
        };
        var run = new Run(key, record, file);
        runs.Adopt(run);
        runs.End(run, RunEnds.Lost(BootClock.NowMs()));
    }

    // Finds the pid of a process that the previous guard process started but did not record before it died. Looks for a session
    // leader that has the process's marker environment variable.
    private void FindProcess(RunKey key, GuardRecord record)
    {
        if (record.StartTicks != 0 || !IsOfThisBoot(record) || record.Run.End is not null || IsStartingUnit(record))
        {
            return;
        }

        foreach (
            var (pid, _) in ProcessTable.WithVariable(Runs.MarkerVariable, new HashSet<string> { runs.MarkerOf(key, record) })
        )
        {
            if (ProcessTable.Find(pid) is { } process && process.Session == pid)
            {
                (record.Run.Pid, record.StartTicks) = (pid, process.StartTicks);
            }
        }
    }

    private static ProcessHandle? ProcessOf(GuardRecord record)
    {
        // A container that was being created has no process yet.
        var handle = IsOfThisBoot(record) && record.Run.Pid > 0 ? ProcessHandle.Open(record.Run.Pid) : null;
        if (handle is not null && ProcessTable.Find(record.Run.Pid)?.StartTicks != record.StartTicks)
        {
            handle.Dispose();
            return null;
        }

        return handle;
    }

    /// <summary>
    /// Whether the record describes a systemd unit that is still starting. The start's progress must be queried from systemd.
    /// </summary>
    private static bool IsStartingUnit(GuardRecord record) =>
        record is { KillMode.Length: > 0, Run: { Pid: 0, End: null } } && IsOfThisBoot(record);

    private static bool IsOfThisBoot(GuardRecord record) => record.BootId == ProcessTable.BootId;

    private void RemoveOrphanedPipes()
    {
        var wanted = runs.Alive.Select(r => folder.PipesOf(r.Key)).ToHashSet();
        foreach (var pipe in folder.PipeFiles().Where(p => !wanted.Contains(p[..^".out".Length])))
        {
            _ = Sys.Unlink(pipe);
        }
    }
}
