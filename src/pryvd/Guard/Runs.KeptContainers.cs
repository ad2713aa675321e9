using Pryvd.Guard.Native;
using Pryvd.Model;

namespace Pryvd.Guard;

/// <summary>
/// Manages the containers that outlive their runs. Such a container belongs to the latest run with its name, and is removed when
/// that run is discarded or forgotten.
/// </summary>
internal sealed partial class Runs
{
    private const int MinRemovalBackoffMs = 1_000;
    private const int MaxRemovalBackoffMs = 16_000;

    private IEnumerable<Run> AwaitingRemoval =>
        _runs.Values.Where(run => run is { IsAlive: false, IsKept: true, Record.IsDiscarded: true, IsBeingRemoved: false });

    /// <summary>Has the run's container removed as soon as the run has ended.</summary>
    public void Discard(RunKey key)
    {
        if (Find(key) is { IsKept: true } run)
        {
            run.Record.IsDiscarded = true;
            Save(run);
        }
    }

    public void RemoveDiscarded()
    {
        foreach (var run in AwaitingRemoval.Where(run => run.RemoveAtBootMs <= BootClock.NowMs()).ToList())
        {
            // Run numbers start again on a node that has lost its local state, so a live run counts as the later one.
            if (RunsWithContainerOf(run).Any(other => other.IsAlive || other.Key.Run > run.Key.Run))
            {
                ReleaseContainer(run);
            }
            else
            {
                run.IsBeingRemoved = true;
                (run.Supervisor ?? CreateSupervisor(run)).RemoveKept();
            }
        }
    }

    /// <param name="error">Null if the container is gone.</param>
    public void KeptRemovalEnded(Run run, string? error)
    {
        run.IsBeingRemoved = false;
        if (error is null)
        {
            ReleaseContainer(run);
            if (!RunsWithContainerOf(run).Any(other => other.IsKept))
            {
                folder.PositionOf(run.Record.Run.Container).Delete();
            }

            return;
        }

        if (++run.FailedRemovals == 1)
        {
            log.Log($"{run.Key}: the container was not removed; will retry: {error}");
        }

        run.RemoveAtBootMs = BootClock.NowMs() + Backoff.Delay(run.FailedRemovals, MinRemovalBackoffMs, MaxRemovalBackoffMs);
    }

    private IEnumerable<Run> RunsWithContainerOf(Run run) =>
        OtherRunsOf(run).Where(other => other.Record.Run.Container == run.Record.Run.Container);

    /// <summary>Returns the run whose container a new run may start again, or null.</summary>
    private Run? FindPredecessor(Run run) =>
        run.IsKept && RunsWithContainerOf(run).MaxBy(other => other.Key.Run) is { IsKept: true, Record.IsDiscarded: false } last
            ? last
            : null;

    private void ReleaseContainer(Run run)
    {
        run.Record.Run.Kept = "";
        if (run.Record.IsForgotten)
        {
            Forget(run.Key);
        }
        else
        {
            Save(run);
        }
    }
}
