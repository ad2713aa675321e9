using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Data;

/// <summary>What can happen to machines.</summary>
internal sealed class MachineFaults(DataRun run)
{
    /// <summary>Five machines keep their quorum when two are lost.</summary>
    private const int MaxLostMachines = 2;

    private const int ShutdownTimeoutMs = 30_000;

    private readonly Dictionary<DataMachine, DiskImage> _images = [];

    /// <summary>Machines that are being shut down, or that wait for the leader to accept their old disk.</summary>
    private readonly HashSet<DataMachine> _busy = [];

    /// <summary>A machine with an old disk does not vote before the leader has accepted it.</summary>
    private readonly HashSet<DataMachine> _rewound = [];

    private readonly Dictionary<DataMachine, long> _bootAtMs = [];
    private int _lastMember = 100;

    public bool MayLoseMachine => run.Machines.Count(machine => IsLost(machine) || _rewound.Contains(machine)) < MaxLostMachines;

    public bool IsLost(DataMachine machine) => machine.IsDestroyed || run.Operator.IsRemoving(machine);

    public bool IsAvailable(DataMachine machine) => machine.Node.IsUp && !_busy.Contains(machine) && !IsLost(machine);

    public void CutPower(DataMachine machine, int awayMs)
    {
        Announce("power cut", $"{machine} loses its power for {awayMs} ms");
        machine.CutPower();
        BootLater(machine, awayMs);
    }

    public void KillDaemon(DataMachine machine, int awayMs)
    {
        Announce("daemon killed", $"the daemon of {machine} is killed for {awayMs} ms");
        machine.Node.KillDaemon();
        BootLater(machine, awayMs);
    }

    public void Destroy(DataMachine machine)
    {
        Announce("machine destroyed", $"{machine} is destroyed");
        run.Checker.OnDiskLost(machine);
        SwitchOffForGood(machine);
    }

    public static void SwitchOffForGood(DataMachine machine)
    {
        machine.CutPower();
        machine.Node.IsOffForGood = true;
    }

    public void Isolate(DataMachine machine, int forMs)
    {
        Announce("partition", $"{machine} is cut off for {forMs} ms");
        foreach (var other in run.Machines)
        {
            run.Cluster.Cut(machine.Node, other.Node);
            run.Cluster.Cut(other.Node, machine.Node);
        }

        run.Cluster.Scheduler.After(forMs, run.Cluster.HealLinks);
    }

    public void Break(DataMachine machine, int forMs)
    {
        Announce("machine broken", $"programs crash on {machine} for {forMs} ms");
        machine.IsBroken = true;
        run.Cluster.Scheduler.After(forMs, () => machine.IsBroken = false);
    }

    public void FailBatches(DataMachine machine, int forMs)
    {
        Announce("batches fail", $"standbys on {machine} cannot apply their changes for {forMs} ms");
        machine.FailingSinceMs ??= run.Cluster.Scheduler.Now;
        run.Cluster.Scheduler.After(forMs, () => machine.FailingSinceMs = null);
    }

    public void FillDisk(DataMachine machine, int forMs)
    {
        machine.FreeMb = run.Cluster.Next(3 * run.Options.SizeMb / 2);
        Announce("disk filled", $"{machine} has {machine.FreeMb} MiB for standbys for {forMs} ms");
        run.Cluster.Scheduler.After(forMs, () => machine.FreeMb = int.MaxValue);
    }

    /// <summary>A clean shutdown, and a boot after a while.</summary>
    public void Reboot(DataMachine machine, int awayMs)
    {
        Announce("reboot", $"{machine} shuts down for {awayMs} ms");
        _busy.Add(machine);
        var deadline = run.Cluster.Scheduler.Now + ShutdownTimeoutMs;
        var protectedInstances = run.State.Running.Assignments.On(machine.Id).Select(item => item.Instance).ToHashSet();
        machine.Node.ToAgent(new AgentEvent.MachineShutdown());
        var lastRounds = new Dictionary<InstanceId, Task>();
        run.When(HasEnded, PowerOff, 2 * ShutdownTimeoutMs);

        bool HasEnded()
        {
            protectedInstances.RemoveWhere(instance => !HasReachableStandby(machine, instance));
            if (!machine.Node.IsUp || run.Cluster.Scheduler.Now >= deadline)
            {
                return true;
            }

            return machine.Node.HasStoppedAll && RequestLastRounds(machine, lastRounds);
        }

        void PowerOff()
        {
            machine.HadStandbysAtShutdown.UnionWith(protectedInstances);
            machine.CutPower();
            run.Note($"{machine} is off");
            _busy.Remove(machine);
            BootLater(machine, awayMs);
        }
    }

    /// <summary>Takes a crash-consistent image of the disk, as a hypervisor does.</summary>
    public void TakeImage(DataMachine machine)
    {
        run.Note($"== an image of {machine} is taken");
        _images[machine] = new DiskImage(
            new FolderImage(machine.Paths.Data),
            machine.Node.Memory,
            machine.Work.Results,
            machine.DiskTimeMs
        );
    }

    /// <summary>The machine loses its power, and returns with the last image of its disk.</summary>
    public void Rewind(DataMachine machine, int awayMs)
    {
        if (!MayLoseMachine || !_images.TryGetValue(machine, out var image))
        {
            TakeImage(machine);
            return;
        }

        Announce("old disk", $"{machine} loses its power and returns with an old disk after {awayMs} ms");
        machine.CutPower();
        run.Checker.OnDiskLost(machine);
        image.Folder.WriteTo(machine.Paths.Data);
        machine.Node.Memory = image.Memory;
        machine.Work.Results = image.Results;
        machine.DiskTimeMs = image.TimeMs;
        _busy.Add(machine);
        _rewound.Add(machine);
        var returnsAt = run.Cluster.Scheduler.Now + awayMs;
        run.When(() => run.Cluster.Scheduler.Now >= returnsAt && run.HasLeader, () => Rejoin(machine), int.MaxValue);
    }

    /// <summary>During a power cut a home is renamed, as if its disk were now mounted somewhere else.</summary>
    /// <returns>The folder that has the data now; null if there was no home.</returns>
    public string? MisplaceHome(DataMachine machine, InstanceId instance)
    {
        var home = machine.Paths.Home(instance);
        if (!Directory.Exists(home))
        {
            return null;
        }

        CutPower(machine, awayMs: 500);
        run.Checker.OnDiskLost(machine);
        var folder = $"{home}.misplaced{run.Cluster.Scheduler.Now}";
        Directory.Move(home, folder);
        run.Note($"== the home of {instance} is renamed to {folder}");
        return folder;
    }

    /// <summary>All machines that still exist return, and the network and programs work again.</summary>
    public void End()
    {
        run.Cluster.HealLinks();
        foreach (var machine in run.Machines)
        {
            (machine.IsBroken, machine.FailingSinceMs, machine.FreeMb) = (false, null, int.MaxValue);
            Boot(machine);
        }
    }

    /// <returns>Whether all rounds that can be made are over.</returns>
    private bool RequestLastRounds(DataMachine machine, Dictionary<InstanceId, Task> rounds)
    {
        var isOver = true;
        foreach (var assignment in machine.State.Running.Assignments.On(machine.Id).Where(item => item.Standby is not null))
        {
            var standbyNode = run.MachineOf(assignment.Standby!.Value);
            if (!run.CanTalk(machine, standbyNode) || machine.State.Nodes.Find(standbyNode.Id) is not { IsUnresponsive: false })
            {
                continue;
            }

            if (!rounds.ContainsKey(assignment.Instance))
            {
                rounds[assignment.Instance] = standbyNode.Standbys.Registry.RequestLastRound(assignment.Instance);
            }

            isOver &=
                rounds[assignment.Instance].IsCompleted
                || FailoverJob.HasTakenOver(machine.State, assignment.Instance, machine.Id);
        }

        return isOver;
    }

    private bool HasReachableStandby(DataMachine machine, InstanceId instance)
    {
        if (run.State.Running.Assignments.Find(instance)?.Standby is not { } standby)
        {
            return false;
        }

        var standbyNode = run.MachineOf(standby);
        return IsAvailable(standbyNode) && run.IsConnected(standbyNode) && run.IsConnected(machine);
    }

    /// <summary>The daemon has learned from its peers that its disk is old, and asks the leader to take it back.</summary>
    private void Rejoin(DataMachine machine)
    {
        _busy.Remove(machine);
        _rewound.Remove(machine);
        if (machine.IsDestroyed || run.State.Nodes.Find(machine.Id) is not { IsRemoved: false } node)
        {
            return;
        }

        var command = new RejoinNode
        {
            NodeId = machine.Id.Value,
            OldMember = node.MemberText,
            NewMember = $"{++_lastMember}",
            Address = node.Address,
            DiskMs = Math.Max(1, machine.DiskTimeMs),
        };
        var view = run.Cluster.Leader!.LeaderLoop.Input!.View;
        foreach (var assignment in run.State.Running.Assignments.On(machine.Id).Where(item => item.Standby is not null))
        {
            if (view.Find(assignment.Standby!.Value)?.Standbys.GetValueOrDefault(assignment.Instance) is { } copy)
            {
                command.Standbys[$"{assignment.Instance}"] = copy.SnapshotTimeMs;
            }
        }

        var reply = run.Cluster.Commit(new CommandEnvelope { Cause = "old disk", RejoinNode = command }).Reply;
        SimulationException.Require(reply.Code == "ok", $"{machine} cannot rejoin: {reply.Message}");
        if (run.State.Nodes.Find(machine.Id)!.State == NodeState.Commissioning)
        {
            run.Cluster.SetState(machine.Node, NodeState.Commissioning, NodeState.Ready);
        }

        machine.Node.InstallSnapshot();
        Boot(machine);
    }

    private void BootLater(DataMachine machine, int awayMs)
    {
        _bootAtMs[machine] = run.Cluster.Scheduler.Now + awayMs;
        run.Cluster.Scheduler.After(awayMs, () =>
        {
            if (run.Cluster.Scheduler.Now >= _bootAtMs[machine])
            {
                Boot(machine);
            }
        });
    }

    private void Boot(DataMachine machine)
    {
        if (!machine.Node.IsUp && !machine.IsDestroyed && !_busy.Contains(machine))
        {
            run.Note($"{machine} boots");
            machine.Node.Start();
        }
    }

    private void Announce(string kind, string what)
    {
        run.Count(kind);
        run.Note($"== {what}");
    }

    private sealed record DiskImage(
        FolderImage Folder,
        AgentMemory Memory,
        ImmutableDictionary<string, WorkResult> Results,
        long TimeMs
    );
}
