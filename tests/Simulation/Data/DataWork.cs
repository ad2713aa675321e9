using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Simulation.Data;

/// <summary>
/// The work that jobs give to one machine. Transfers are imitated; everything that names, marks or replaces a folder is the
/// daemon's code. Work that a daemon did not finish is started again by the next one.
/// </summary>
internal sealed class DataWork(DataRun run, DataMachine machine)
{
    private const int MaxStageMs = 600;
    private const int LastCopyTimeoutMs = 15_000;

    private readonly HashSet<string> _running = [];
    private readonly HashSet<string> _reboots = [];
    private readonly Dictionary<string, string> _codes = [];

    /// <summary>The results of finished work, which the daemon keeps on its disk.</summary>
    public ImmutableDictionary<string, WorkResult> Results { get; set; } = ImmutableDictionary<string, WorkResult>.Empty;

    private AgentPaths Paths => machine.Paths;

    public void KillDaemon() => _running.Clear();

    public IEnumerable<WorkReport> Reports(ClusterState state) =>
        from item in JobWork.For(state, machine.Id)
        let result = Results.GetValueOrDefault(item.Work.Id)
        where result is not null || _running.Contains(item.Work.Id)
        let workState = result?.State ?? WorkState.Running
        select new WorkReport
        {
            Id = item.Work.Id,
            State = workState.Word(),
            Detail = result?.Detail ?? "",
            Code = _codes.GetValueOrDefault(item.Work.Id, ""),
        };

    public void OnStateChanged(ClusterState state)
    {
        foreach (var (job, work) in JobWork.For(state, machine.Id))
        {
            if (!Results.ContainsKey(work.Id) && _running.Add(work.Id))
            {
                Advance(job, work, Stages(state.Jobs[job], work).GetEnumerator(), hasBegun: false);
            }
        }
    }

    /// <summary>Runs one stage of the work after a random delay, so that anything can happen between two stages.</summary>
    private void Advance(long job, JobWork work, IEnumerator<string?> stages, bool hasBegun) =>
        machine.Node.Later(run.Cluster.Delay(MaxStageMs), () =>
        {
            if (!hasBegun && !run.IsConnected(machine))
            {
                Advance(job, work, stages, hasBegun: false);
                return;
            }

            if (!hasBegun)
            {
                // Like the daemon, it starts nothing from an outdated state.
                machine.Node.Apply(run.Cluster.State.Last);
            }

            var wanted = JobWork.For(machine.State, machine.Id).FirstOrDefault(item => item.Work.Id == work.Id).Work;
            if (wanted is null or { Stop: true })
            {
                Finish(work, WorkState.Failed, "cancelled");
                return;
            }

            try
            {
                run.CheckCommitted();
                stages.MoveNext();
                if (stages.Current is { } detail)
                {
                    Finish(work, WorkState.Done, detail);
                }
                else
                {
                    Advance(job, work, stages, hasBegun: true);
                }
            }
            catch (Exception failure) when (failure is IOException or WorkException)
            {
                run.Note($"{machine}: {work.Action} for job {job} fails: {failure.Message}");
                Finish(work, WorkState.Failed, failure.Message);
            }
        });

    private void Finish(JobWork work, WorkState state, string detail)
    {
        Results = Results.SetItem(work.Id, new WorkResult(work.Id, state, Clip.To(detail, Job.MaxMessage)));
        _running.Remove(work.Id);
        machine.Node.ToAgent(new AgentEvent.WorkChanged());
    }

    /// <summary>Yields null between two stages, and the detail of the result at the end.</summary>
    private IEnumerable<string?> Stages(Job job, JobWork work) =>
        work.Action switch
        {
            JobWork.Copy => Copy(job, work),
            JobWork.Take => Take(job),
            JobWork.Hook => Hook(job, work),
            JobWork.Save => Save(work),
            JobWork.Fetch => Fetch(job, work),
            JobWork.Put => Put(job, work),
            JobWork.Prune or JobWork.RestorePoint => [""],
            JobWork.Reboot => Reboot(work),
            JobWork.Inspect or JobWork.Patch or JobWork.Pull => Maintain(work),
            _ => throw new SimulationException($"The simulator does not know the work '{work.Action}'."),
        };

    /// <summary>The daemon of the next boot starts this work again, and ends it.</summary>
    private IEnumerable<string?> Reboot(JobWork work)
    {
        if (_reboots.Add(work.Id))
        {
            run.Faults.Reboot(machine, awayMs: 3_000);
            while (true)
            {
                yield return null;
            }
        }

        run.Cluster.Updates.OnRebooted(machine.Node);
        yield return "";
    }

    private IEnumerable<string?> Maintain(JobWork work)
    {
        (var state, var detail, _codes[work.Id]) = run.Cluster.Updates.Do(machine.Node, work);
        yield return state == WorkState.Done ? detail : throw new WorkException(detail);
    }

    private IEnumerable<string?> Copy(Job job, JobWork work)
    {
        var instance = MoveJob.InstanceOf(job);
        var source = run.MachineOf((MoveJob.SourceOf(machine.State, job) ?? throw new WorkException("the source is gone")).Id);
        var folder = CopiedHome.CreateStaging(Paths, instance, job.Id);
        for (var began = run.Cluster.Scheduler.Now; !Offers(source, job, work); )
        {
            if (work.Arguments.Mode == WorkMode.FinalPass && run.Cluster.Scheduler.Now - began > LastCopyTimeoutMs)
            {
                throw new WorkException("the source does not answer");
            }

            yield return null;
        }

        var image = ReadHome(source, instance);
        yield return null;
        image.WriteTo(folder);
        yield return "";
    }

    private bool Offers(DataMachine source, Job job, JobWork work)
    {
        if (!run.CanTalk(machine, source) || source.State.Jobs.GetValueOrDefault(job.Id) is not { IsOpen: true } known)
        {
            return false;
        }

        var instance = MoveJob.InstanceOf(job);
        var hasStopped =
            source.State.Running.Assignments.Find(instance) is { Wanted: false } && source.ProgramOf(instance) is null;
        return known.Work?.Id == work.Id && (!MoveJob.IsFinalPass(known) || hasStopped);
    }

    private IEnumerable<string?> Take(Job job)
    {
        var instance = MoveJob.InstanceOf(job);
        var folder = new StandbyFolder(Paths.Standby(instance));
        var assignment = machine.State.Running.Assignments.Find(instance)
            ?? throw new WorkException($"{instance} no longer exists");
        var receiver = Directory.Exists(folder.Mirrored) ? machine.Mirrors.Open(assignment) : null;
        if (receiver is not null)
        {
            receiver.Close();
            MirrorReceiver.Record(folder, receiver.Status, isInSync: false, confirmedMs: 0);
        }

        var taken = folder.Take(job.Id);
        run.Checker.OnStandbyTaken(job.Id, DataFile.Read(folder.TreeOf(taken.Tree)).Write);
        var promotion = taken.IsMirrored
            ? machine.Mirrors.Check(instance, receiver!, taken.MomentMs)
            : new Promotion(taken.MomentMs);
        yield return WorkText.Write(promotion.ToOutput());
    }

    private IEnumerable<string?> Hook(Job job, JobWork work)
    {
        var instance = MoveJob.InstanceOf(job);
        if (work.Arguments.Hook == HookNames.Freeze)
        {
            new PendingThaws(Paths).Write(instance);
        }

        if (!machine.SetFrozen(instance, work.Arguments.Hook == HookNames.Freeze))
        {
            throw new WorkException($"{instance} does not run");
        }

        if (work.Arguments.Hook == HookNames.Thaw)
        {
            new PendingThaws(Paths).Delete(instance);
        }

        yield return "";
    }

    private IEnumerable<string?> Save(JobWork work)
    {
        var instance = ParseInstance(work.Arguments.BackupSubject);
        var pending = new PendingThaws(Paths);
        var freezes = run.Options.Freezes && machine.ProgramOf(instance) is not null;
        if (freezes)
        {
            pending.Write(instance);
            machine.SetFrozen(instance, isFrozen: true);
        }

        yield return null;
        var image = ReadHome(machine, instance);
        var data = DataFile.Read(Paths.Home(instance)).Write;
        yield return null;
        if (freezes && machine.SetFrozen(instance, isFrozen: false))
        {
            pending.Delete(instance);
        }

        run.Backups.Add(new SavedBackup($"{run.Backups.Count + 1:x8}", instance, data, image, run.Cluster.NowMs));
        run.Note($"{machine} saves {instance} with #{data}");
        yield return "saved";
    }

    private IEnumerable<string?> Fetch(Job job, JobWork work)
    {
        var task = RestoreTasks.Find(work)!;
        var assignment = AssignmentOf(machine, task.Instance);
        var image =
            task.Action == RestoreAction.FetchPreUpdate
                ? ReadPreUpdateCopy(job, assignment)
                : run.Backups.Single(backup => backup.Id == task.Copy).Image;
        yield return null;
        image.WriteTo(Paths.Staging(assignment.Instance, job.Id));
        yield return "fetched";
    }

    private FolderImage ReadPreUpdateCopy(Job job, Assignment assignment)
    {
        DataMachine[] holders = (assignment.Rollback.Copy?.Node ?? assignment.Standby) is { } standbyNode
            ? [machine, run.MachineOf(standbyNode)]
            : [machine];
        var tree = holders
            .Where(holder => run.CanTalk(machine, holder))
            .Select(holder =>
                new StandbyFolder(holder.Paths.Standby(assignment.Instance)).PreUpdateTreeOf(RestoreJob.SnapshotTimeOf(job))
            )
            .FirstOrDefault(found => found is not null);
        return new FolderImage(tree ?? throw new WorkException("no node has the copy from before the update"));
    }

    private IEnumerable<string?> Put(Job job, JobWork work)
    {
        var task = RestoreTasks.Find(work)!;
        var assignment = AssignmentOf(machine, task.Instance);
        var homes = new HomeSwapper(Paths, DataMachine.ClusterId);
        SimulationException.Require(
            machine.ProgramOf(assignment.Instance) is null,
            $"Job {job.Id} replaces a home that is in use."
        );
        if (task.Action == RestoreAction.PutBack)
        {
            homes.RollBack(assignment, job.Id, run.Now);
        }
        else
        {
            homes.Put(assignment, job.Id, run.Now);
            var data = DataFile.Read(Paths.Home(assignment.Instance)).Write;
            var isRollback = job.Values.ContainsValue(DataSource.PreUpdateId);
            run.Count(isRollback ? "data rollback done" : "restore done");
            run.Note($"{machine} puts #{data} in the place of {assignment.Instance}");
            run.Checker.OnRestored(assignment.Instance, job, data, isRollback);
        }

        yield return "";
    }

    private static FolderImage ReadHome(DataMachine holder, InstanceId instance)
    {
        var home = holder.Paths.Home(instance);
        return HomeFolders.FindDataError(AssignmentOf(holder, instance), home) is { } error
            ? throw new WorkException(error)
            : new FolderImage(home);
    }

    private static Assignment AssignmentOf(DataMachine holder, InstanceId instance) =>
        holder.State.Running.Assignments.Find(instance) ?? throw new WorkException($"there is no {instance}");

    private static InstanceId ParseInstance(string text) =>
        InstanceId.TryParse(text, out var instance) ? instance : throw new SimulationException($"'{text}' is no instance.");
}
