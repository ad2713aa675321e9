using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>
/// A simulated node. The driver is a list of runs, the leader grants every valid lease claim, and effects complete when the test
/// says so. It fails the test on any request that a real node must never get.
/// </summary>
internal sealed partial class World
{
    public static readonly NodeId Self = new("node-1");

    private readonly List<AgentEvent> _pendingEvents = [];
    private readonly List<AgentEffect> _pendingEffects = [];
    private readonly List<DriverInstance> _runs = [];
    private readonly Dictionary<InstanceId, Assignment> _assignments = [];
    private readonly Dictionary<InstanceId, InstanceStatus> _recorded = [];
    private readonly Dictionary<InstanceId, long> _highestRun = [];
    private readonly Dictionary<InstanceId, Assignment> _configured = [];
    private AgentMemory _memory = AgentMemory.Empty;
    private AgentCore _core;
    private AssignmentTable _elsewhere = AssignmentTable.Empty;

    public World()
    {
        // A node gets no assignments before it has reported to the leader.
        _core = NewCore();
        Apply();
        RunAllEffects();
    }

    public long Now { get; private set; } = 1_000;

    public long Applied { get; set; } = 100;

    /// <summary>The leader's applied index, for tests in which the node lags behind.</summary>
    public long LeaderApplied { get; set; }

    public Epoch Epoch { get; set; } = Epoch.First;

    public List<string> Logged { get; } = [];

    public List<StartRequest> Starts { get; } = [];

    public List<InstanceId> CleanedUp { get; } = [];

    /// <summary>The active health checks, by run.</summary>
    public Dictionary<(InstanceId Instance, long Run), IReadOnlyList<CheckSpec>> Watched { get; } = [];

    public List<AgentReport> Reports { get; } = [];

    /// <summary>The unexpected exits that were counted as restarts, in order.</summary>
    public List<string> Restarts { get; } = [];

    public bool HasLeader { get; set; } = true;

    public int ReportIntervalMs { get; set; } = 1_000;

    /// <summary>The node whose routing is most out of date, or null if no node has routing.</summary>
    public RoutingLag? RoutingLag { get; set; }

    /// <summary>If true, reload notifications do not complete.</summary>
    public bool BlocksReloads { get; set; }

    /// <summary>The leader's list of this node's homes. A new leader starts with an empty list.</summary>
    public HomeList LeaderHomes { get; set; } = HomeList.Empty;

    public bool LeaderAcceptsHomes { get; set; } = true;

    public long LeaseTtlMs { get; set; } = 3_000;

    public bool RevokesLeases { get; set; }

    public long MaxLeaseMs { get; set; } = 4_000;

    /// <summary>The assignments for which a folder was requested.</summary>
    public List<Assignment> FoldersCreated { get; } = [];

    public bool CanStart { get; set; } = true;

    /// <summary>Whether a process listens on its ports.</summary>
    public Func<DriverInstance, bool> Listens { get; set; } = _ => true;

    /// <summary>Whether a container listens on its ports at the loopback address.</summary>
    public Func<DriverInstance, bool> ListensOnLoopback { get; set; } = _ => false;

    /// <summary>The ports that a container opens besides those with routes.</summary>
    public Func<DriverInstance, IReadOnlyList<int>> OtherPortsOf { get; set; } = _ => [];

    public Func<DriverInstance, bool> IsRecovering { get; set; } = _ => false;

    /// <summary>The ports that no run opens.</summary>
    public IReadOnlyList<int> ClosedPorts { get; set; } = [];

    public Func<DriverInstance, long> CpuMsOf { get; set; } = _ => 0;

    /// <summary>Whether the runs have outgoing connections.</summary>
    public bool IsConnected { get; set; }

    /// <summary>False on a node without nftables.</summary>
    public bool CanForward { get; set; } = true;

    /// <summary>The open connections of a process.</summary>
    public Func<DriverInstance, IReadOnlyList<string>> ConnectionsOf { get; set; } = _ => [];

    /// <summary>The driver's error message when a start fails.</summary>
    public Func<StartRequest, string> StartFault { get; set; } = _ => "no such program";

    /// <summary>
    /// If true, a started run only begins to run when <see cref="FinishContainerStart"/> is called, like a container.
    /// </summary>
    public bool StartsLate { get; set; }

    /// <summary>If true, events queue up and are later delivered in one batch, as when the agent writes to a slow disk.</summary>
    public bool IsBusy { get; set; }

    /// <summary>If true, starts do not complete, as on a slow machine or behind a queue of other starts.</summary>
    public bool BlocksStarts { get; set; }

    /// <summary>The only instance for which an internal error is expected.</summary>
    public InstanceId? Faulty { get; set; }

    public string? FolderFault { get; set; }

    public bool DataLost { get; set; }

    public ImmutableHashSet<InstanceId> Unverified { get; set; } = [];

    public ImmutableHashSet<InstanceId> SucceededSteps { get; set; } = [];

    public ImmutableDictionary<InstanceId, UpgradeTrial> Trials { get; set; } =
        ImmutableDictionary<InstanceId, UpgradeTrial>.Empty;

    /// <summary>Whether the runs keep writing to their volumes.</summary>
    public bool IsWriting { get; set; }

    /// <summary>How the services at risk have touched data, or null.</summary>
    public Func<string?> DataUse { get; set; } = () => null;

    /// <summary>Whether touched data has a restore point, since which the project has not spoken.</summary>
    public Func<bool> CanReturn { get; set; } = () => false;

    public Func<AgentEffect.TakeRestorePoint, AgentEvent> TakePoint { get; set; } =
        request => new AgentEvent.RestorePointTaken(request.Instance, request.Version);

    public Func<InstanceId, AgentEvent> ConversionResult { get; set; } =
        instance => new AgentEvent.Converted(instance, Error: null);

    public string? VersionFault { get; set; }

    /// <summary>The stage at which <see cref="VersionFault"/> occurs.</summary>
    public VersionStage VersionFaultAt { get; set; } = VersionStage.Fetching;

    /// <summary>The error that verification of a version returns, or null for success.</summary>
    public string? VerifyFault { get; set; }

    /// <summary>The number of verifications.</summary>
    public int Verified { get; private set; }

    /// <summary>Whether homes contain data of removed users.</summary>
    public bool HasRemovedUsers { get; set; }

    /// <summary>
    /// The error that deleting removed users' data returns, or null for success. If it is empty, the deletion never completes.
    /// </summary>
    public string? DeleteFault { get; set; }

    public bool IsFrozen { get; set; }

    /// <summary>The error of the thaw hook; null if it succeeds.</summary>
    public string? ThawError { get; set; }

    /// <summary>The number of requests to delete removed users' data.</summary>
    public int Deletions { get; private set; }

    /// <summary>Returns the configuration of an assignment, or null while it cannot be read yet.</summary>
    public Func<Assignment, Configuration?> ConfigurationOf { get; set; } =
        assignment => new Configuration { Generation = assignment.Generation, SpecVersion = assignment.SpecVersion };

    /// <summary>The changed files of each reload notification.</summary>
    public List<string> Notified { get; } = [];

    public string NotifyFault { get; set; } = "";

    /// <summary>The role changes, marked "at rest" for copies that were not running and "running" for the others.</summary>
    public List<string> Roles { get; } = [];

    public string? RoleFault { get; set; }

    /// <summary>The number of attempts to install a version.</summary>
    public int VersionAttempts { get; private set; }

    public AgentCore Core => _core;

    /// <summary>Takes effect when the daemon restarts.</summary>
    public bool HasPrivateNetwork { get; init; }

    public IReadOnlyDictionary<InstanceId, Assignment> Assignments => _assignments;

    public IEnumerable<DriverInstance> Alive => _runs.Where(r => r.End is null);

    public DriverInstance? Run(InstanceId instance) => Alive.SingleOrDefault(r => r.Instance == instance);

    public LocalStatus? Status(InstanceId instance) => _core.Instances.FirstOrDefault(f => f.Instance == instance)?.Status;

    /// <summary>Simulates an applied command that changes this node's assignment of an instance.</summary>
    public void Assign(InstanceId instance, Func<Assignment?, long, Assignment?> change)
    {
        Applied++;
        if (change(_assignments.GetValueOrDefault(instance), Applied) is { } next)
        {
            _assignments[instance] = next;
        }
        else
        {
            _assignments.Remove(instance);
        }

        Apply();
    }

    /// <summary>Simulates an applied command that assigns a running instance to another node.</summary>
    public void MoveAway(InstanceId instance) => Assign(instance, (old, index) =>
        {
            _elsewhere = _elsewhere.Put(
                old! with
                {
                    Node = new NodeId("node-2"),
                    Generation = index,
                    Changed = new LogIndex(index),
                }
            );
            return null;
        });

    public void Apply() => Deliver(new AgentEvent.AssignmentsChanged(State()));

    public NodeAssignments State() =>
        new(
            Epoch,
            new LogIndex(Applied),
            true,
            _assignments
                .Values.SelectMany(Pryvd.Agent.Core.NodeAssignments.ProgramsOf)
                .ToImmutableSortedDictionary(a => a.Instance, a => a),
            _assignments
                .Values.SelectMany(PartAssignments.For)
                .Where(a => _recorded.TryGetValue(a.Instance.Parent, out var status) && status.Generation == a.Generation)
                .ToImmutableSortedDictionary(a => a.Instance, a => PartAggregator.StatusOfPart(_recorded[a.Instance.Parent], a)),
            MaxLeaseMs
        )
        {
            All = _elsewhere,

            Unverified = Unverified,
            SucceededSteps = SucceededSteps,
            Trials = Trials,
        };

    public void Deliver(AgentEvent agentEvent)
    {
        _pendingEvents.Add(agentEvent);
        if (IsBusy)
        {
            return;
        }

        List<AgentEvent> events = [.. _pendingEvents];
        _pendingEvents.Clear();
        foreach (var effect in _core.Step(events, Now))
        {
            if (effect is AgentEffect.PersistMemory remember)
            {
                _memory = remember.Memory;
            }
            else
            {
                _pendingEffects.Add(effect);
            }
        }
    }

    /// <summary>Runs the pending effect at the given position. Returns false if no effect is pending.</summary>
    public bool RunEffect(int position)
    {
        var open = _pendingEffects.FindAll(effect =>
            !BlocksStarts
            || !_pendingEffects.Exists(start => start is AgentEffect.Start && InstanceOf(start) == InstanceOf(effect))
        );
        open.RemoveAll(effect => BlocksReloads && effect is AgentEffect.NotifyReload);
        if (open.Count == 0)
        {
            return false;
        }

        var effect = open[position % open.Count];
        var index = _pendingEffects.IndexOf(effect);
        if (InstanceOf(effect) is { } instance)
        {
            // The effects of one instance run in the order in which they were requested.
            index = _pendingEffects.FindIndex(e => InstanceOf(e) == instance);
            effect = _pendingEffects[index];
        }

        _pendingEffects.RemoveAt(index);
        Execute(effect);
        return true;
    }

    public void RunAllEffects()
    {
        while (RunEffect(0))
        {
            Assert.True(Logged.Count < 10_000, "the agent does not converge");
        }
    }

    public void AdvanceTime(long ms)
    {
        Now += ms;
        foreach (var run in Alive.Where(r => r.LeaseEndBootMs < Now).ToList())
        {
            End(run, new RunEnd(RunEndCause.Fenced, null, 9, run.LeaseEndBootMs!.Value));
        }

        Deliver(new AgentEvent.Tick());
    }

    /// <summary>Advances time, waking the agent when it asks and running all its effects.</summary>
    public void RunFor(long ms)
    {
        for (var until = Now + ms; Now < until; )
        {
            RunAllEffects();
            AdvanceTime(Math.Clamp(_core.NextWakeBootMs - Now, 1, Math.Min(1_000, until - Now)));
        }

        RunAllEffects();
    }

    public void Crash(DriverInstance run, int exitCode) => End(run, new RunEnd(RunEndCause.Exited, exitCode, 0, Now));

    /// <summary>Simulates that the engine has not answered a request about a container.</summary>
    public void FreezeEngine(InstanceId instance)
    {
        var run = Run(instance)! with { Error = "the engine does not answer" };
        _runs[_runs.FindIndex(r => r.Instance == instance && r.Run == run.Run)] = run;
        Deliver(new AgentEvent.RunChanged(run));
    }

    /// <summary>Simulates that the engine has started the container.</summary>
    public void FinishContainerStart(InstanceId instance)
    {
        var run = Run(instance)! with { IsStarting = false };
        _runs[_runs.FindIndex(r => r.Instance == instance && r.Run == run.Run)] = run;
        Deliver(new AgentEvent.RunChanged(run));
    }

    /// <summary>Simulates a crash and restart of the daemon. Pending events and effects are lost.</summary>
    public void RestartDaemon()
    {
        _pendingEvents.Clear();
        _pendingEffects.Clear();
        Watched.Clear();
        _core = NewCore();
        Apply();
    }

    /// <summary>Simulates the loss of the node's data folder, including all records of what its guard still runs.</summary>
    public void LoseData()
    {
        _memory = AgentMemory.Empty;
        _runs.Clear();
        _highestRun.Clear();
    }

    /// <summary>Simulates a reboot: the boot clock restarts and nothing runs.</summary>
    public void Reboot()
    {
        _runs.Clear();
        Now = 1_000;
        RestartDaemon();
    }

    private AgentCore NewCore() =>
        new(
            new AgentSelf(Self, "run", "n1", "dc1", "10.0.0.1", "/run/pryvd/pryvd.sock", new AgentPaths("/data"))
            {
                HasPrivateNetwork = HasPrivateNetwork,
            },
            _memory
        );

    /// <summary>Simulates a change of the instances' configuration.</summary>
    public void ConfigureAll() => _configured.Values.ToList().ForEach(Configure);

    /// <summary>Sets the lease of the running instance to expire after the given time, as a planned stop does.</summary>
    public void ExtendLease(InstanceId instance, long ms)
    {
        var run = Run(instance)!;
        _runs[_runs.IndexOf(run)] = run with { LeaseEndBootMs = Now + ms };
    }
}
