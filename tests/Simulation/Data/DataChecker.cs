using Pryvd.Agent.Data;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Data;

/// <summary>
/// Checks rules 1 to 6 and invariants 16, 23, 25 and 35 of promises.md. It judges copies by the writes that they really contain, and never by markers,
/// lineages or the catalogue.
/// </summary>
internal sealed class DataChecker(DataRun run)
{
    /// <summary>Nodes agree on the cluster's time only within a second, so copies this close cannot be ordered.</summary>
    private const int ClockToleranceMs = 1_600;

    /// <summary>Higher numbers are those of invariants.</summary>
    private const int LastRule = 6;

    private const int MaxFailoverDelayMs = DataRun.FailoverAfterMs + 15_000;

    /// <summary>Covers the lease, and the retry of a failover that an earlier fault has interrupted.</summary>
    private const int MaxTakeOverMs = 50_000;

    private const int MaxFrozenMs = 10_000;

    private readonly SortedDictionary<InstanceId, InstanceModel> _models = [];

    /// <summary>The data of the standby that each failover job has reserved.</summary>
    private readonly Dictionary<long, int> _taken = [];

    public InstanceModel this[InstanceId instance] =>
        _models.TryGetValue(instance, out var model) ? model : _models[instance] = new InstanceModel();

    /// <summary>Set by a test in which nothing fails, so that no failover may lose a write.</summary>
    public bool HasOnlyCleanShutdowns { get; set; }

    private long Now => run.Cluster.Scheduler.Now;

    /// <summary>The first words of a violation.</summary>
    public static string Heading(int rule) => $"{(rule <= LastRule ? "Rule" : "Invariant")} {rule} is broken";

    /// <returns>The number of the new write.</returns>
    public int OnWrite(InstanceId instance, int data, int format)
    {
        var model = this[instance];
        Require(data == model.Current.Head, 1, $"{instance} writes on top of #{data}, but its data is #{model.Current.Head}");
        var write = model.History.Add(new Write(data, format, Now, IsAcknowledged: false));
        model.Current = model.Current with { Head = write };
        model.HasLostDisk = false;
        return write;
    }

    public void OnAcknowledged(InstanceId instance, int write)
    {
        this[instance].History.Acknowledge(write);
        this[instance].LastAcknowledgedMs = Now;
        this[instance].LastAcknowledged = write;
        if (run.State.Running.Assignments.Find(instance) is { History.Sync.Next: not null } assignment)
        {
            RequireProtected(assignment, "during its handover");
        }
    }

    public void OnStart(DataMachine machine, InstanceId instance, int data, int format)
    {
        var model = this[instance];
        if (model.Alternatives.FindLast(item => item.Branch.Head == data) is { } chosen)
        {
            model.Alternatives.Remove(chosen);
            model.Alternatives.Add(new Alternative(model.Current, chosen.Job, IsRestored: false));
            model.Current = chosen.Branch;
        }
        else if (data != model.Current.Head)
        {
            CheckOlderStart(machine, instance, data);
        }

        model.Alternatives.RemoveAll(item => run.State.Jobs.GetValueOrDefault(item.Job) is not { IsOpen: true });
        var dataFormat = model.History[data].Format;
        Require(
            !run.Options.RollsDataBack || dataFormat <= Math.Max(format, model.AcceptedFormat),
            5,
            $"the version with format {format} of {instance} starts on {machine} with #{data}, which has format {dataFormat}"
        );
    }

    /// <summary>A restore job has put a backup, or the copy from before an update, in the place of the home.</summary>
    public void OnRestored(InstanceId instance, Job job, int data, bool isRollback)
    {
        var model = this[instance];
        var format = model.History[data].Format;
        if (isRollback)
        {
            // Data that a person chose has to go, too, if the failed version wrote it.
            var isChosen = model.IsRollbackRequested || model.History[model.Current.Base].Format > format;
            Require(
                isChosen || model.Branches.Any(branch => model.IsOn(branch, data)),
                3,
                $"job {job.Id} rolls {instance} back to #{data}, which a person has replaced with #{model.Current.Base}"
            );

            // A person may have run the old version on the newer data. Those writes also came after the update.
            var lost = model
                .History.Missing(model.Current.Head, data)
                .Reverse()
                .TakeWhile(write => write.Format <= format)
                .Count(write => write.IsAcknowledged);
            Require(
                lost == 0 || !model.IsOn(model.Current, data),
                4,
                $"job {job.Id} rolls {instance} back to #{data} and drops {lost} writes that the old version acknowledged"
            );
            model.IsRollbackRequested = false;
        }
        else
        {
            model.AcceptedFormat = Math.Max(model.AcceptedFormat, format);
        }

        model.Alternatives.Add(new Alternative(new Branch(data, data), job.Id, IsRestored: true));
    }

    /// <summary>A person has adopted a folder, or given the data up.</summary>
    public void OnChosen(InstanceId instance, int data)
    {
        var model = this[instance];
        model.Replace(data);
        model.AcceptedFormat = Math.Max(model.AcceptedFormat, model.History[data].Format);
    }

    public void OnStandbyTaken(long job, int data) => _taken[job] = data;

    public void OnStandbyOverwritten(DataMachine standbyNode, InstanceId instance, int before, int after)
    {
        var model = this[instance];
        var isOlder = model.IsOn(model.Current, before) && !model.History.Contains(after, before);
        var isChosen = model.Alternatives.Any(item => model.IsOn(item.Branch, after));
        var isWithinTolerance = model.History[before].TimeMs - model.History[after].TimeMs <= ClockToleranceMs;
        Require(
            !isOlder || isChosen || (model.HasLostDisk && isWithinTolerance),
            1,
            $"the standby of {instance} on {standbyNode} had #{before} and is overwritten with the older #{after}"
        );
    }

    /// <summary>A disk is about to be rewound or destroyed, or a home is about to be moved away by hand.</summary>
    public void OnDiskLost(DataMachine machine)
    {
        foreach (var copy in machine.FindCopies())
        {
            this[copy.Instance].HasLostDisk = true;
        }
    }

    /// <summary>The daemon has deleted a copy by itself.</summary>
    public void OnDeleted(FoundCopy copy)
    {
        var model = this[copy.Instance];
        if (!copy.IsComplete || copy.Data == 0 || !model.IsOn(model.Current, copy.Data))
        {
            return;
        }

        var others = run
            .Machines.Where(machine => machine != model.CrashedOn || copy.Data != model.Current.Head || machine == copy.Machine)
            .Where(machine => run.State.Nodes.Find(machine.Id) is { IsRemoved: false });
        Require(
            CopiesOn(others, copy.Instance).Any(other => model.History.Contains(other, copy.Data)),
            2,
            $"{copy} is deleted, and no other usable copy has its writes"
        );
    }

    /// <summary>A node is about to be decommissioned, and the command has not warned about these instances.</summary>
    public void OnRemovedWithoutWarning(DataMachine machine, Func<InstanceId, bool> wasNamed)
    {
        var others = run.Machines.Where(other => other != machine && run.State.Nodes.Find(other.Id) is { IsRemoved: false });
        var copies = machine.FindCopies().Where(copy => copy is { IsComplete: true, Data: > 0 });
        foreach (var copy in copies.Where(copy => !wasNamed(copy.Instance) && !IsLossUnnoticed(copy.Instance)))
        {
            var model = this[copy.Instance];
            var remaining = CopiesOn(others.Where(other => !other.IsDestroyed || !run.IsKnownDead(other)), copy.Instance);
            Require(
                !model.IsOn(model.Current, copy.Data) || remaining.Any(other => model.History.Contains(other, copy.Data)),
                2,
                $"{machine} is decommissioned without a warning, although {copy} is the last copy with these writes"
            );
        }
    }

    /// <summary>Called for each committed command.</summary>
    public void OnCommitted(ClusterState before, ClusterState after)
    {
        foreach (var assignment in after.Running.Assignments.All)
        {
            var previous = before.Running.Assignments.Find(assignment.Instance);
            if (
                previous is not null
                && previous.HomeJob != assignment.HomeJob
                && _taken.TryGetValue(assignment.HomeJob, out var data)
            )
            {
                CheckFailover(after.Jobs[assignment.HomeJob], previous, data);
            }

            if (previous is not null && previous.HasLiftedLease != assignment.HasLiftedLease)
            {
                run.Count(assignment.HasLiftedLease ? "lease lifted" : "lease returned");
            }

            if (
                previous?.History.Sync.Next is { } next
                && assignment is { History.Sync.InSync: true }
                && assignment.Standby == next
            )
            {
                RequireProtected(assignment, "after its handover");
            }
        }

        foreach (var model in _models.Values)
        {
            var done = model.Alternatives.FindLast(item => after.Jobs.GetValueOrDefault(item.Job) is { State: JobState.Done });
            if (done is { IsRestored: true })
            {
                model.Replace(done.Branch.Head);
            }
            else if (done is not null)
            {
                model.Replaced.AddRange(model.Alternatives.Select(item => item.Branch.Head));
                model.Alternatives.Clear();
            }
        }
    }

    /// <summary>Checks the rules that limit how long something may last.</summary>
    public void Tick()
    {
        foreach (var assignment in run.State.Running.Assignments.All)
        {
            var (instance, model) = (assignment.Instance, this[assignment.Instance]);
            var job = run.OpenJobOn(instance);
            var isBlocked = job is not null && job.Kind != FailoverJob.Kind.Name && ShouldFailOver(assignment, model);
            model.FailoverBlockedSinceMs = isBlocked ? model.FailoverBlockedSinceMs ?? Now : null;
            if (Now - model.FailoverBlockedSinceMs > MaxFailoverDelayMs)
            {
                throw Violation(6, $"job {job!.Id} ({job.Kind}, step {job.Step}) delays the failover of {instance}");
            }

            var isAwaited = assignment.History.Sync.HasAllWrites && ShouldFailOver(assignment, model);
            model.TakeOverDueSinceMs = isAwaited ? model.TakeOverDueSinceMs ?? Now : null;
            Require(
                !(Now - model.TakeOverDueSinceMs > MaxTakeOverMs),
                25,
                $"the standby of {instance} has every write, but does not take over"
            );

            var home = run.MachineOf(assignment.Node);
            var hasEndlessLease = home.Node.Alive.Any(alive =>
                alive.Instance == instance && alive.LeaseEndBootMs - home.Node.BootMs > LongLease.UnlimitedMs / 2
            );
            Require(
                !hasEndlessLease || !assignment.IsLeased || (assignment.HasLiftedLease && !assignment.History.Sync.HasAllWrites),
                25,
                $"the lease of {instance} on {home} is lifted, but the cluster counts on its end"
            );
            if (
                home.ProgramOf(instance)?.FrozenSinceStartMs is { } startedMs
                && run.State.Running.StatusOf(assignment) is { State: InstanceState.Healthy } status
                && status.SinceMs > startedMs
            )
            {
                throw Violation(6, $"{instance} serves on {home} before its frozen copy was thawed");
            }

            var isFrozen = job is null && run.IsConnected(home) && home.ProgramOf(instance) is { Data.IsFrozen: true };
            model.FrozenSinceMs = isFrozen ? model.FrozenSinceMs ?? Now : null;
            if (Now - model.FrozenSinceMs > MaxFrozenMs)
            {
                throw Violation(6, $"{instance} runs on {home} with frozen data, and nothing thaws it");
            }
        }
    }

    private void RequireProtected(Assignment assignment, string when)
    {
        var model = this[assignment.Instance];
        var tree = new StandbyFolder(run.MachineOf(assignment.Standby!.Value).Paths.Standby(assignment.Instance)).Mirrored;
        Require(
            model.HasLostDisk
                || (Directory.Exists(tree) && model.History.Contains(DataFile.Read(tree).Write, model.LastAcknowledged)),
            35,
            $"the standby of {assignment.Instance} lacks the acknowledged write #{model.LastAcknowledged} {when}"
        );
    }

    /// <summary>Whether the instance's machine has lost data so recently that the cluster still counts on it.</summary>
    private bool IsLossUnnoticed(InstanceId instance) =>
        this[instance].HasLostDisk
        && run.State.Running.Assignments.Find(instance) is { } assignment
        && run.MachineOf(assignment.Node) is { Node.IsUp: false } home
        && !run.IsKnownDead(home);

    private bool ShouldFailOver(Assignment assignment, InstanceModel model)
    {
        var home = run.MachineOf(assignment.Node);
        if (assignment.Spec.Home != HomePolicy.Standby || home.Node.IsUp || !run.IsKnownDead(home) || assignment.Standby is null)
        {
            return false;
        }

        // A machine that was shut down with newer data than its standby is awaited.
        var reported = run.Cluster.Leader?.LeaderLoop.Input?.StandbyOf(assignment);
        if (CleanShutdown.LacksLastWrites(run.State, assignment, reported))
        {
            return false;
        }

        if (StandbyLoss.NeedsDecision(run.State, assignment) && CleanShutdown.StoppedAtMs(run.State, assignment) is null)
        {
            return false;
        }

        // A new leader measures the silence of a node from the start of its own term.
        var standbyNode = run.MachineOf(assignment.Standby.Value);
        return run.IsWanted(assignment.Instance)
            && run.IsConnected(standbyNode)
            && Now - run.Cluster.Leader!.LeaderLoop.LedSince > DataRun.FailoverAfterMs
            && run.State.Nodes.Find(standbyNode.Id) is { State: NodeState.Ready, Cordoned: false }
            && standbyNode.Standbys.FreshCopyOf(assignment.Instance) is { } data
            && model.IsOn(model.Current, data)
            && model.Alternatives.Count == 0;
    }

    private void CheckFailover(Job job, Assignment previous, int data)
    {
        var (instance, model) = (previous.Instance, this[previous.Instance]);
        var home = run.MachineOf(previous.Node);
        run.Count("failover done");
        run.Note($"{instance} fails over with #{data}; its last write was #{model.Current.Head}");
        CheckClaim(job, previous, data);
        if (job.Cause == DataOperator.Cause && !model.Branches.Any(branch => model.IsOn(branch, data)))
        {
            OnChosen(instance, data);
            return;
        }

        var branch = model.Alternatives.FindLast(item => item.Branch.Head == data)?.Branch
            ?? RequireBranch(instance, data, $"{instance} fails over");
        var lost = model.History.Missing(branch.Head, data).Count(write => write.IsAcknowledged);
        Require(
            lost == 0 || !home.HadStandbysAtShutdown.Contains(instance) || model.HasLostDisk,
            4,
            $"{home} was shut down cleanly, but the failover of {instance} loses {lost} acknowledged writes"
        );
        Require(
            lost == 0 || !HasOnlyCleanShutdowns,
            16,
            $"{instance} loses {lost} acknowledged writes, although all machines were shut down cleanly"
        );
        Require(
            lost == 0 || !run.Options.IsContinuous || !job.Get(FailoverJob.ByItself),
            23,
            $"the continuous standby of {instance} takes over by itself, and loses {lost} acknowledged writes"
        );
        model.Alternatives.Clear();
        model.Current = branch with { Head = data };
    }

    /// <summary>A failover that reports no loss must have the present data, with all acknowledged writes.</summary>
    private void CheckClaim(Job job, Assignment previous, int data)
    {
        var model = this[previous.Instance];
        if (!job.Get(Job.Lossless))
        {
            return;
        }

        run.Count("lossless failover");
        Require(
            model.Branches.Any(branch =>
                !model.History.Missing(branch.Head, data).Any(write => write.IsAcknowledged)
                && !model.History.Missing(data, branch.Head).Any(write => write.IsAcknowledged)
            ),
            23,
            $"the failover of {previous.Instance} with #{data} counts as lossless, but its data is #{model.Current.Head}"
        );
    }

    private void CheckOlderStart(DataMachine machine, InstanceId instance, int data)
    {
        var model = this[instance];
        var start = $"{instance} starts on {machine}";
        var branch = RequireBranch(instance, data, start);
        var members = run.Machines.Where(other => run.State.Nodes.Find(other.Id) is { IsRemoved: false });
        var newest = CopiesOn(members, instance).Where(copy => model.IsOn(branch, copy)).Append(data).Max();
        Require(
            model.HasLostDisk,
            data == 0 ? 1 : 4,
            $"{start} with #{data} instead of #{branch.Head}, although no disk was lost"
        );
        Require(
            model.History[newest].TimeMs - model.History[data].TimeMs <= ClockToleranceMs,
            1,
            $"{start} with #{data}, although a copy with #{newest} exists"
        );
        model.Current = branch with { Head = data };
    }

    /// <summary>The acceptable branch that the data belongs to.</summary>
    private Branch RequireBranch(InstanceId instance, int data, string what)
    {
        var model = this[instance];
        foreach (var branch in model.Branches.Where(branch => model.IsOn(branch, data)))
        {
            return branch;
        }

        throw data > 0 && model.Replaced.Exists(head => model.History.Contains(head, data))
            ? Violation(3, $"{what} with #{data}, which a person has replaced with #{model.Current.Base}")
            : Violation(1, $"{what} with #{data}, which is no state of its present data #{model.Current.Head}");
    }

    private IEnumerable<int> CopiesOn(IEnumerable<DataMachine> machines, InstanceId instance)
    {
        var recordedMs = run.State.Backups.GetValueOrDefault($"{instance}");
        var backups = run.Backups.Where(backup => backup.Instance == instance && backup.SavedMs <= recordedMs);
        return machines
            .SelectMany(machine => machine.FindCopies())
            .Where(copy => copy.Instance == instance && copy.IsComplete)
            .Select(copy => copy.Data)
            .Concat(backups.Select(backup => backup.Data));
    }

    private static void Require(bool holds, int rule, string otherwise)
    {
        if (!holds)
        {
            throw Violation(rule, otherwise);
        }
    }

    private static SimulationException Violation(int rule, string what) => new($"{Heading(rule)}: {what}.");
}
