using Pryv.Consensus;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Leader;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>One machine: its clock, its guard and, while its daemon is up, the real agent and leader loop.</summary>
internal sealed class SimNode
{
    private const int MeasuredMs = 20;

    private readonly ComponentRun _run;
    private readonly List<SimGuard> _orphans = [];

    /// <summary>The orphaned guards keep requesting promises, as that of a replaced machine would.</summary>
    private readonly List<SimPromises> _orphanedPromises = [];
    private readonly SimCopies _copies;
    private AgentCore? _agent;
    private int _incarnation;

    /// <summary>When all renewals so far have reached the guard. A listing waits for them.</summary>
    private long _renewedAt;

    public SimNode(ComponentRun run, int number, double rate)
    {
        (_run, Number, Rate, Id) = (run, number, rate, new NodeId($"id-n{number}"));
        Disk = new SimDisks { TakenFromStandby = run.Checks.AcceptLoss };
        (LeaderLoop, _copies) = (new SimLeaderLoop(run, this, Later), new SimCopies(run, this, Later));
        Storage = new CountingStorage(run, this);
    }

    public int Number { get; }

    /// <summary>Whether the processes that start on this machine fail their health checks.</summary>
    public bool FailsChecks { get; set; }

    /// <summary>The command version of the installed pryvd.</summary>
    public uint CommandVersion { get; set; } = Pryvd.Commands.CommandVersions.Known;

    /// <summary>The speed of the machine's clock relative to simulated time.</summary>
    public double Rate { get; }

    public NodeId Id { get; }

    public SimGuard Guard { get; private set; } = new();

    /// <summary>Null until the daemon has given the current guard process its settings.</summary>
    public SimPromises? Promises { get; private set; }

    /// <summary>Whether the guard is of a release without promises. It stays so until the machine loses power.</summary>
    public bool HasOldGuard { get; set; }

    public bool FailsToSetPromises { get; set; }

    public SimDisks Disk { get; }

    public SimLeaderLoop LeaderLoop { get; }

    /// <summary>Null if the node has neither a proxy nor a private network.</summary>
    public SimRouting? Routing { get; set; }

    /// <summary>Replaced only before the daemon starts for the first time.</summary>
    public INodeStorage Storage { get; set; }

    /// <summary>The part of the agent's state that is on the disk.</summary>
    public AgentMemory Memory { get; set; } = AgentMemory.Empty;

    /// <summary>How long a process needs to exit, at least.</summary>
    public int MinStopMs { get; set; }

    /// <summary>The machine is off and never starts again.</summary>
    public bool IsOffForGood { get; set; }

    /// <summary>During a shutdown: the agent has stopped all instances and the leader knows it.</summary>
    public bool HasStoppedAll => _agent is { IsShutdownComplete: true };

    /// <summary>All runs on the machine, including those of orphaned guards.</summary>
    public IEnumerable<DriverInstance> Alive => Guard.Alive.Concat(_orphans.SelectMany(guard => guard.Alive));

    /// <summary>The replicas that accept writes.</summary>
    public IEnumerable<InstanceId> Primaries => Guard.Primaries.Concat(_orphans.SelectMany(guard => guard.Primaries));

    public int Starts => Guard.Starts + _orphans.Sum(guard => guard.Starts);

    public bool IsUp => _agent is not null;

    /// <summary>Stands for the machine's boot id.</summary>
    public int PowerCuts { get; private set; }

    /// <summary>Whether the entire machine is paused: daemon, guard and instances.</summary>
    public bool IsFrozen { get; set; }

    /// <summary>Whether the node has temporarily stopped applying the log.</summary>
    public bool IsStalled { get; set; }

    public LogIndex Applied { get; private set; } = LogIndex.Zero;

    /// <summary>The state as far as this node has applied it.</summary>
    public ClusterState State => _run.State.At(Applied);

    public long BootMs => 1_000_000 + (long)(_run.Scheduler.Now * Rate);

    /// <summary>Starts the daemon, which adopts the existing runs.</summary>
    public void Start()
    {
        _incarnation++;
        _agent = new AgentCore(
            new AgentSelf(Id, $"{Id}-{_incarnation}", $"n{Number}", "dc1", "10.0.0.1", "/s", new AgentPaths("/d")),
            Memory
        );
        LeaderLoop.Start();
        Measure();
        Follow();
        Storage.Start();
    }

    public void Measure() =>
        ToAgent(
            new AgentEvent.Measured(
                new NodeMeasure(4_000, 8_000, 1, 100, new Dictionary<string, string>()) { Homes = Storage.Homes }
            )
        );

    public void KillDaemon()
    {
        _agent = null;
        LeaderLoop.KillDaemon();
        Routing?.KillDaemon();
        Storage.KillDaemon();
    }

    /// <summary>
    /// Stops the daemon as planned and restarts it later. The daemon stops even if the leader does not acknowledge the planned
    /// stop.
    /// </summary>
    public void RestartAsPlanned(int downtimeMs)
    {
        ToAgent(new AgentEvent.StopPlanned());
        Later(_run.IsCalm ? 3_000 : _run.Delay(3_000), () =>
        {
            KillDaemon();
            _run.Log($"n{Number} is stopped as planned for {downtimeMs} ms");
            _run.Scheduler.After(downtimeMs, () =>
            {
                if (!IsUp)
                {
                    Start();
                }
            });
        });
    }

    /// <summary>Reboots the machine. Its daemon has ten seconds to notify the cluster and stop the instances.</summary>
    /// <param name="downtimeMs">How long the machine stays off.</param>
    /// <param name="back">Called when the machine is on again.</param>
    public void Reboot(int downtimeMs, Action? back = null)
    {
        ToAgent(new AgentEvent.MachineShutdown());
        _run.Log($"n{Number} goes down for {downtimeMs} ms");
        PowerOff(_run.Scheduler.Now + 10_000, downtimeMs, back);
    }

    private void PowerOff(long latest, int downtimeMs, Action? back) => _run.Scheduler.After(10, () =>
        {
            if (_agent is { IsShutdownComplete: false } && _run.Scheduler.Now < latest)
            {
                PowerOff(latest, downtimeMs, back);
                return;
            }

            CutPower();
            _run.Scheduler.After(downtimeMs, () =>
            {
                if (IsOffForGood)
                {
                    return;
                }

                back?.Invoke();
                if (!IsUp)
                {
                    Start();
                }
            });
        });

    public void CutPower()
    {
        PowerCuts++;
        KillDaemon();
        Guard.Clear();
        _orphans.ForEach(guard => guard.Clear());
        _orphanedPromises.Clear();
        EndGuardProcess();
    }

    /// <summary>The leased runs die with the guard, and the daemon starts a new one.</summary>
    public void KillGuard()
    {
        foreach (var leased in Guard.Alive.Where(alive => alive.LeaseEndBootMs is not null).ToList())
        {
            Guard.End(leased.Instance, leased.Run, RunEndCause.Lost, BootMs);
        }

        EndGuardProcess();
        Later(1, () => ToAgent(new AgentEvent.DriverFailed("the guard died")));
    }

    private void EndGuardProcess()
    {
        Promises?.IsDead = true;
        (Promises, HasOldGuard) = (null, false);
    }

    /// <summary>
    /// Deletes the data folder while the daemon is down. The guard keeps running, but the next daemon cannot find it.
    /// </summary>
    public void LoseData()
    {
        KillDaemon();
        _orphans.Add(Guard);
        _orphanedPromises.AddRange(Promises is { } promises ? [promises] : []);
        Promises = null;
        Storage.Wipe();
        (Guard, Memory, Applied) = (new SimGuard(), AgentMemory.Empty, LogIndex.Zero);
    }

    public void Lead()
    {
        _run.BeginTerm();
        LeaderLoop.Lead();
        Applied = _run.State.Last;
        Follow();
        LeaderLoop.Handle(
            new LeaderEvent.LeadershipGained(_run.State.At(Applied), Applied, Epoch.First) { QuorumAge = _run.QuorumAge }
        );
    }

    /// <summary>Applies the log up to an index.</summary>
    public void Apply(LogIndex index)
    {
        if (IsUp && !IsStalled && !IsFrozen && index > Applied)
        {
            Applied = index;
            Follow();
        }
    }

    /// <summary>Simulates one millisecond on this machine.</summary>
    public void Tick()
    {
        if (IsFrozen)
        {
            return;
        }

        _orphans.ForEach(guard => guard.Fence(BootMs));
        foreach (var ended in Guard.Fence(BootMs))
        {
            ToAgent(new AgentEvent.RunEnded(ended));
        }

        Promises?.Tick();
        _orphanedPromises.ForEach(promises => promises.Tick());
        if (_agent is { } agent && agent.NextWakeBootMs <= BootMs)
        {
            ToAgent(new AgentEvent.Tick());
        }

        LeaderLoop.Tick();
    }

    public void ToAgent(AgentEvent input)
    {
        if (_agent is not { } agent)
        {
            return;
        }

        foreach (var effect in agent.Step(input, BootMs))
        {
            Do(effect);
        }
    }

    private void Follow()
    {
        Storage.OnStateChanged(_run.State.At(Applied));
        _copies.OnStateChanged(_run.State.At(Applied));
        Routing?.OnStateChanged();
        ToAgent(new AgentEvent.AssignmentsChanged(NodeAssignments.FromState(_run.State.At(Applied), Id, Epoch.First, Applied)));
        LeaderLoop.Handle(new LeaderEvent.Changed(_run.State.At(Applied), Applied));
    }

    /// <summary>
    /// Schedules an action that is dropped if the daemon restarts first. A frozen machine runs it after resuming.
    /// </summary>
    public void Later(int ms, Action action)
    {
        var incarnation = _incarnation;
        _run.Scheduler.After(ms, () =>
        {
            if (IsFrozen)
            {
                Later(10, action);
            }
            else if (incarnation == _incarnation && IsUp)
            {
                action();
            }
        });
    }

    private void Do(AgentEffect effect)
    {
        if (Routing?.Handle(effect) == true)
        {
            return;
        }

        switch (effect)
        {
            case AgentEffect.PersistMemory remember:
                Memory = remember.Memory;
                break;
            case AgentEffect.ListRuns:
                Later((int)Math.Max(0, _renewedAt - _run.Scheduler.Now) + _run.Delay(5), () =>
                    ToAgent(new AgentEvent.RunsListed(Guard.All))
                );
                break;
            case AgentEffect.SetPromises when FailsToSetPromises:
                Later(MeasuredMs, () => ToAgent(new AgentEvent.PromisesSet(null, "the guard does not answer")));
                break;
            case AgentEffect.SetPromises set:
                Later(MeasuredMs, () =>
                {
                    Promises ??= HasOldGuard || !_run.HasPromises ? null : new SimPromises(_run, this, Guard);
                    ToAgent(new AgentEvent.PromisesSet(Promises?.Configure(set.Settings)));
                });
                break;
            case AgentEffect.InstallVersion make:
                Later(_run.Delay(20), () => ToAgent(new AgentEvent.VersionInstalled(make.Key)));
                break;
            case AgentEffect.CreateFolder make:
                Later(_run.Delay(5), () => Storage.MakeFolder(make.Assignment));
                break;
            case AgentEffect.Start start:
                Later(_run.Delay(10), () => StartRun(start.Request));
                break;
            case AgentEffect.Stop stop:
                Later(MinStopMs + _run.Delay(3_000), () => StopRun(stop));
                break;
            case AgentEffect.SetLease lease:
                var delayMs = _run.Delay(20);
                _renewedAt = Math.Max(_renewedAt, _run.Scheduler.Now + delayMs);
                Later(delayMs, () => Guard.SetLease(lease.Instance, lease.Run, lease.LeaseEndBootMs));
                break;
            case AgentEffect.ShortenLease lease:
                Later(_run.Delay(20), () => Guard.ShortenLease(lease.Instance, lease.Run, lease.LeaseEndBootMs));
                break;
            case AgentEffect.Configure configure:
                _copies.Follow(_run.State.At(Applied), configure.Assignment);
                break;
            case AgentEffect.Follow follow:
                _copies.Handle(follow);
                break;
            case AgentEffect.ChangeRole change:
                _copies.Handle(change);
                break;
            case AgentEffect.CleanUp cleanUp:
                _copies.Leave(cleanUp.Instance);
                break;
            case AgentEffect.Forget forget:
                Guard.Forget(forget.Instance, forget.Run);
                break;
            case AgentEffect.Watch watch:
                CheckHealth(watch);
                break;
            case AgentEffect.Verify verify:
                Later(MeasuredMs, () =>
                    ToAgent(
                        new AgentEvent.Verified(
                            verify.Run.Instance,
                            verify.Run.Run,
                            verify.Assignment.Spec.Command.Contains(ComponentRun.Unverified) ? "it is wrong" : null
                        )
                    )
                );
                break;
            case AgentEffect.ReadSockets read:
                Later(MeasuredMs, () => ToAgent(new AgentEvent.SocketsRead(read.Run.Instance, read.Run.Run, read.Ports, [])));
                break;
            case AgentEffect.Convert convert:
                Later(MeasuredMs, () => ToAgent(new AgentEvent.Converted(convert.Assignment.Instance, Error: null)));
                break;
            case AgentEffect.MeasureActivity measure:
                var idle = new AgentEvent.ActivityMeasured(
                    measure.Assignment.Instance,
                    measure.Run.Run,
                    0,
                    HasWritten: false,
                    IsConnected: false
                );
                Later(MeasuredMs, () => ToAgent(idle));
                break;
            case AgentEffect.InspectData inspect:
                Later(MeasuredMs, () => ToAgent(new AgentEvent.DataInspected(inspect.Instance, inspect.Index, Finding: null)));
                break;
            case AgentEffect.TakeRestorePoint point:
                Later(MeasuredMs, () => ToAgent(new AgentEvent.RestorePointTaken(point.Instance, point.Version)));
                break;
            case AgentEffect.Forward { Processes.Count: > 0 } forward:
                var instances = forward.Processes.Select(process => process.Assignment.Instance.Parent).ToHashSet();
                Later(MeasuredMs, () => ToAgent(new AgentEvent.Forwarded(forward.Sequence, instances)));
                break;
            case AgentEffect.Thaw thaw:
                Later(_run.Delay(600), () => Storage.Thaw(thaw));
                break;
            case AgentEffect.Report report:
                Report(report);
                break;
            case AgentEffect.Fault fault:
                throw new InvalidOperationException($"a fault holds up {fault.Instance}", fault.Failure);
        }
    }

    private void CheckHealth(AgentEffect.Watch watch) => Later(MeasuredMs, () =>
        {
            if (_run.Database?.IsPreparing(this, watch.Run) == true)
            {
                CheckHealth(watch);
                return;
            }

            var isHealthy =
                !FailsChecks
                && !watch.Assignment.Spec.Command.Contains(ComponentRun.Unhealthy)
                && !_run.Updates.IsBroken(watch.Assignment.Spec);
            ToAgent(new AgentEvent.HealthChanged(watch.Run.Instance, watch.Run.Run, isHealthy, ""));
        });

    private void StartRun(StartRequest assignment)
    {
        var run = Guard.Start(assignment, BootMs);
        Storage.OnStarted(assignment);
        _run.Log($"n{Number} starts {assignment.Instance} generation {assignment.Generation}");
        ToAgent(new AgentEvent.Started(run));
    }

    /// <summary>The program of a run exits by itself.</summary>
    public void Crash(InstanceId instance, long run)
    {
        if (Guard.End(instance, run, RunEndCause.Exited, BootMs) is { } ended)
        {
            ToAgent(new AgentEvent.RunEnded(ended));
        }
    }

    /// <summary>Sets the replica of a stopped daemon to the newest state, as a snapshot from the leader does.</summary>
    public void InstallSnapshot() => Applied = _run.State.Last;

    private void StopRun(AgentEffect.Stop stop)
    {
        if (Guard.End(stop.Instance, stop.Run, RunEndCause.Stopped, BootMs) is { } ended)
        {
            ToAgent(new AgentEvent.RunEnded(ended));
        }
    }

    private void Report(AgentEffect.Report report)
    {
        var sequence = report.Message.Sequence;
        Storage.AddTo(report.Message);
        var isAnswered = false;
        Later(report.TimeoutMs, () =>
        {
            if (!isAnswered)
            {
                isAnswered = true;
                ToAgent(new AgentEvent.ReportFailed(sequence));
            }
        });
        _run.Send(this, report.Message, reply => Later(1, () =>
            {
                if (!isAnswered)
                {
                    isAnswered = true;
                    ToAgent(
                        reply is null ? new AgentEvent.ReportFailed(sequence) : new AgentEvent.ReportAnswered(sequence, reply)
                    );
                }
            }));
    }
}
