using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Simulation.Components;

/// <summary>
/// Simulates the work that jobs assign to one machine. A command outlives the daemon that started it; work inside the daemon is
/// restarted by the next daemon.
/// </summary>
internal sealed class SimWork(ComponentRun run, SimNode node, Action<int, Action> later)
{
    private const int FinalCopyTimeoutMs = 15_000;

    private readonly SortedDictionary<string, (WorkState State, string Detail, string Code)> _all = new(StringComparer.Ordinal);
    private readonly HashSet<string> _inDaemon = [];

    public void KillDaemon() => _inDaemon.Clear();

    public IEnumerable<WorkReport> Reports(ClusterState state) =>
        from item in JobWork.For(state, node.Id)
        where _all.ContainsKey(item.Work.Id)
        select new WorkReport
        {
            Id = item.Work.Id,
            State = _all[item.Work.Id].State.Word(),
            Detail = _all[item.Work.Id].Detail,
            Code = _all[item.Work.Id].Code,
        };

    /// <summary>Called after a newer state was applied.</summary>
    public void OnStateChanged(ClusterState state)
    {
        foreach (var (job, work) in JobWork.For(state, node.Id))
        {
            if (run.FailingJobs.Contains(job))
            {
                _all.TryAdd(work.Id, (WorkState.Failed, "the task has failed", ""));
            }
            else if (work.Action is JobWork.Copy or JobWork.Take or JobWork.UserCopy or JobWork.UserHook)
            {
                RunInDaemon(state.Jobs[job], work);
            }
            else if (_all.TryAdd(work.Id, (WorkState.Running, "", "")))
            {
                StartExternal(work);
            }
        }
    }

    private void StartExternal(JobWork work)
    {
        run.Log($"n{node.Number} begins to {work.Action} for work {work.Id}");
        if (work.Action == JobWork.Reboot)
        {
            node.Reboot(2_000, () =>
            {
                run.Updates.OnRebooted(node);
                End(work, WorkState.Done);
            });
        }
        else if (work.Action is JobWork.Inspect or JobWork.Patch or JobWork.Pull)
        {
            run.Scheduler.After(run.Delay(1_000), () => _all[work.Id] = run.Updates.Do(node, work));
        }
        else
        {
            run.Scheduler.After(run.Delay(3_000), () =>
            {
                RestoreLostHome(work);
                End(work, WorkState.Done);
            });
        }
    }

    /// <summary>A backup has no writes. A home that exists keeps its own, so that they can still be checked.</summary>
    private void RestoreLostHome(JobWork work)
    {
        if (
            run.Writes
            && RestoreTasks.Find(work) is { Action: RestoreAction.Put } task
            && node.State.Running.Assignments.Find(task.Instance) is { } assignment
            && !node.Disk.PrepareHome(assignment)
        )
        {
            node.Disk.Homes[task.Instance] = (0, assignment.HomeJob);
            run.Checks.AcceptLoss(task.Instance, 0);
        }
    }

    private void RunInDaemon(Job job, JobWork work)
    {
        if (!IsRunning(work))
        {
            return;
        }

        if (work.Stop)
        {
            End(work, WorkState.Failed);
        }
        else if (_inDaemon.Add(work.Id))
        {
            _all[work.Id] = (WorkState.Running, "", "");
            run.Log($"n{node.Number} begins to {work.Action} {WorkText.ToText(work).Command} for job {job.Id}");
            if (work.Action == JobWork.Take)
            {
                later(run.Delay(300), () => Take(job, work));
            }
            else if (work.Action == JobWork.Copy)
            {
                Copy(job, work, run.Scheduler.Now);
            }
            else
            {
                new SimUserWork(run, node, later, () => IsRunning(work), (state, detail) => End(work, state, detail)).Do(
                    job,
                    work
                );
            }
        }
    }

    /// <summary>
    /// Retries, as the daemon does, until the source serves its data. It serves the final copy only after the instance has
    /// stopped there.
    /// </summary>
    private void Copy(Job job, JobWork work, long since) => later(run.Delay(500), () =>
        {
            var source = run.Nodes.SingleOrDefault(other => other.Id == MoveJob.SourceOf(run.State.Newest, job)?.Id);
            var instance = MoveJob.InstanceOf(job);
            if (!IsRunning(work))
            {
                return;
            }

            if (work.Arguments.Mode == WorkMode.FinalPass && run.Scheduler.Now - since > FinalCopyTimeoutMs)
            {
                End(work, WorkState.Failed);
            }
            else if (source is not { IsUp: true, IsFrozen: false } || !CanServeCopy(source, job, work, instance))
            {
                Copy(job, work, since);
            }
            else
            {
                // Writes made during the copy are not included in it.
                var data = source.Disk.Homes[instance];
                later(run.Delay(500), () =>
                {
                    node.Disk.Staged[(instance, job.Id)] = data.Written;
                    End(work, WorkState.Done);
                });
            }
        });

    private void Take(Job job, JobWork work)
    {
        var instance = MoveJob.InstanceOf(job);
        if (!node.Disk.Standbys.TryGetValue(instance, out var standby))
        {
            End(work, WorkState.Failed, "there is no whole copy");
            return;
        }

        node.Disk.Standbys[instance] = standby with { Job = job.Id };
        var sync = node.State.Running.Assignments.Find(instance)?.History.Sync ?? default;
        End(work, WorkState.Done, WorkText.Write(new Promotion(standby.MomentMs, sync.InSync ? sync.Stream : 0).ToOutput()));
    }

    private bool CanServeCopy(SimNode source, Job job, JobWork work, InstanceId instance)
    {
        var state = run.State.At(source.Applied);
        return state.Jobs.GetValueOrDefault(job.Id) is { IsOpen: true } known
            && known.Work?.Id == work.Id
            && (
                !MoveJob.IsFinalPass(known)
                || (
                    state.Running.Assignments.Find(instance) is { Wanted: false }
                    && !source.Alive.Any(alive => alive.Instance.Parent == instance)
                )
            );
    }

    private bool IsRunning(JobWork work) => !_all.TryGetValue(work.Id, out var started) || started.State == WorkState.Running;

    private void End(JobWork work, WorkState state, string detail = "") => _all[work.Id] = (state, detail, "");
}
