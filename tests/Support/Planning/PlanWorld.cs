using System.Collections.Immutable;
using Google.Protobuf;
using Pryv.Consensus;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>
/// A cluster as the planner sees it: records, reports and time, all controlled by the test. Decisions are applied in the simplest
/// possible way.
/// </summary>
internal sealed class PlanWorld
{
    private readonly Dictionary<NodeId, long> _sequences = [];
    private long _index = 10;

    public ClusterState State { get; private set; } = ClusterState.Empty;

    public TimeSpan Now { get; private set; } = TimeSpan.FromSeconds(1_000);

    public ClusterView View { get; private set; } = ClusterView.Create(TimeSpan.Zero);

    public LeaseTable Leases { get; set; } = LeaseTable.Create(TimeSpan.Zero);

    /// <summary>The values that each node reports, by node name. A node without an entry does not report.</summary>
    public SortedDictionary<string, (NodeCapacity Capacity, int Score, TagSet Tags)> Reporting { get; } =
        new(StringComparer.Ordinal);

    /// <summary>The homes that exist on each node, by node name.</summary>
    private readonly HashSet<(string Node, InstanceId Instance)> _homes = [];

    /// <summary>The replication position that each replica reports.</summary>
    public Dictionary<InstanceId, long> Positions { get; } = [];

    /// <summary>The state of each standby, as its node reports it.</summary>
    public Dictionary<InstanceId, StandbyCopy> Standbys { get; } = [];

    public Dictionary<string, NodeSpace> Space { get; } = [];

    public Dictionary<string, Pryv.Internal.V1.MemoryReport> Memory { get; } = [];

    public PlanInput Input =>
        new()
        {
            State = State,
            View = View,
            Leases = Leases,
            Now = Now,
            FreshAsOf = Now,
            TimeMs = (long)Now.TotalMilliseconds,
        };

    public HealthTiming Timing => Input.Timing;

    public void AddNode(
        string name,
        NodeCapacity capacity,
        string datacenter = "dc1",
        NodeState state = NodeState.Ready,
        TagSet? tags = null,
        TagSet? reported = null,
        int score = 100,
        string group = "",
        NodeRole role = NodeRole.Auto,
        string host = "10.0.0.1",
        uint knows = CommandVersions.Known
    )
    {
        Put(
            new Node
            {
                Id = new NodeId("id-" + name),
                Name = name,
                Address = host + ":7411",
                Member = MemberId.None,
                State = state,
                Role = role,
                Datacenter = datacenter,
                Group = group,
                Tags = tags ?? TagSet.Empty,
                ReportedTags = TagSet.Empty,
                Version = "",
                CommandVersion = knows,
                Certificate = new Certificate("", ByteString.Empty, ByteString.Empty, 0),
                SealingKey = ByteString.Empty,
                Transitions = 2,
                Changed = Next(),
            }
        );
        Reporting[name] = (capacity, score, reported ?? TagSet.Empty);
        Report(name);
    }

    public Node Node(string name) => State.Nodes.FindActive(name)!;

    public void SetState(string name, NodeState state)
    {
        Put(Node(name).WithState(state) with { Changed = Next() });
        if (state is NodeState.Dead or NodeState.Unreachable or NodeState.Decommissioned)
        {
            Reporting.Remove(name);
        }
    }

    public void ShutDown(string name)
    {
        SetState(name, NodeState.Dead);
        Put(Node(name) with { MayHaveShutDown = true });
    }

    /// <summary>Records that a discovery source no longer lists these machines.</summary>
    public void Unlist(IEnumerable<string> names)
    {
        var source = MachineSource.Empty("group");
        var machines = names.Select(name => KeyValuePair.Create(name, new Machine(name, "", TagSet.Empty, MissingMs: 1)));
        source = source with { Machines = source.Machines.AddRange(machines) };
        State = State with { Sources = State.Sources.SetItem(source.Name, source) };
    }

    public void PutJob(Job job) => State = State with { Jobs = State.Jobs.SetItem(job.Id, job) };

    public void SetCondition(string name, NodeCondition condition) =>
        Put(Node(name) with { Condition = condition, Changed = Next() });

    public void AddHome(string node, InstanceId instance)
    {
        _homes.Add((node, instance));
        Report(node);
    }

    public void SetSaved(params ReadOnlySpan<InstanceId> instances)
    {
        foreach (var instance in instances)
        {
            State = State with { Backups = State.Backups.SetItem($"{instance}", 1) };
        }
    }

    public void Change(InstanceId instance, Func<Assignment, Assignment> change) =>
        Running(running => running with { Assignments = running.Assignments.Put(change(running.Assignments.Find(instance)!)) });

    public void Remember(OrphanedHome orphaned) =>
        Running(running => running with { OrphanedHomes = running.OrphanedHomes.SetItem(orphaned.Instance, orphaned) });

    public void SetUsers(InstanceId instance, int count) =>
        State = State with { UserCounts = State.UserCounts.SetItem(instance, count) };

    public void Cordon(string name, bool cordoned) => Put(Node(name) with { Cordoned = cordoned, Changed = Next() });

    public void PutComponent(ComponentSpec spec, bool stopped = false, bool deleting = false) =>
        PutComponent(spec, stopped, deleting, isRollback: false);

    public void RollBack(string component, long version) =>
        PutComponent(State.Running.Versions.Find(component, version)!.Spec, stopped: false, deleting: false, isRollback: true);

    public void SetUpdate(string component, Func<UpdateState, UpdateState> change) =>
        Put(State.Running.Components[component], change);

    public void RequestRollingRestart(string component) =>
        Running(running =>
            running with
            {
                Components = running.Components.SetItem(
                    component,
                    running.Components[component] with
                    {
                        RestartFrom = Next().Value,
                    }
                ),
            }
        );

    private void Put(Component component, Func<UpdateState, UpdateState> change) =>
        Running(running =>
            running with
            {
                Components = running.Components.SetItem(
                    component.Name,
                    component with
                    {
                        Update = change(component.Update),
                        Changed = Next(),
                    }
                ),
            }
        );

    private void PutComponent(ComponentSpec spec, bool stopped, bool deleting, bool isRollback)
    {
        var old = State.Running.Components.GetValueOrDefault(spec.Name);
        var version = old is null || !ReferenceEquals(old.Spec, spec) ? (old?.Version ?? 0) + 1 : old.Version;
        var component = new Component
        {
            Spec = spec,
            SpecJson = SpecJson.Write(spec),
            Version = version,
            RunVersion = RuntimeSpec.VersionOf(spec, version, old, State.Running.Assignments),
            Stopped = stopped,
            Deleting = deleting,
            Changed = Next(),
        };
        var versionRecord = new ComponentVersion
        {
            Component = spec.Name,
            Version = version,
            SpecJson = component.SpecJson,
            TimeMs = 0,
            Actor = new Actor("", -1, 0),
            Cause = "",
        };
        component = component with { Update = UpdateState.Start(old, component, isRollback) };
        component = ApprovedVersions.Keep(State.Running, old, component);
        Running(running =>
            running with
            {
                Components = running.Components.SetItem(spec.Name, component),
                Versions = running.Versions.Put(versionRecord),
            }
        );
        if (
            old is not null
            && old.Version < version
            && State
                .Running.Assignments.ForComponent(spec.Name)
                .Any(assignment =>
                    assignment.SpecVersion == old.Version && State.Running.StatusOf(assignment)?.State == InstanceState.Healthy
                )
        )
        {
            SetFate(old, VersionOutcome.Ran);
        }
    }

    private void SetFate(Component component, VersionOutcome outcome) =>
        Running(running =>
            running with
            {
                Versions = running.Versions.Put(
                    running.Versions.Find(component.Name, component.Version)! with
                    {
                        Outcome = outcome,
                    }
                ),
            }
        );

    public void Set(string setting, int value) => Set(setting, value.ToString(System.Globalization.CultureInfo.InvariantCulture));

    public void Set(string setting, string json, VarScope? scope = null)
    {
        var item = new ExtraVar
        {
            Name = new VarName(scope ?? VarScope.Cluster, setting),
            Value = Utf8Text.From(json),
            Sealed = ByteString.Empty,
            Deleted = false,
            Version = 1,
            OldestVersion = 1,
            Index = Next(),
            TimeMs = 0,
            Actor = new Actor("", -1, 0),
        };
        var vars = State.Vars.Put(item);
        State = State with { Vars = vars, Settings = Settings.From(vars) };
    }

    public void SetStatus(InstanceId instance, InstanceState state, string detail = "", StatusReason note = StatusReason.None)
    {
        note = note == StatusReason.None ? LegacyStatusText.Decode(detail) : note;
        var assignment = State.Running.Assignments.Find(instance)!;
        var sinceMs =
            State.Running.StatusOf(assignment) is { } previous
            && previous.State == state
            && previous.SpecVersion == assignment.RunVersion
                ? previous.SinceMs
                : (long)Now.TotalMilliseconds;
        var runs = note is StatusReason.Releasing or StatusReason.GivenUp ? assignment.RunVersion - 1 : assignment.RunVersion;
        var status = new InstanceStatus(
            instance,
            assignment.Node,
            assignment.Generation,
            runs,
            assignment.Restart,
            state,
            detail,
            sinceMs,
            Next()
        )
        {
            ReportedNote = note,
        };
        Running(running => running with { Statuses = running.Statuses.SetItem(instance, status) });
        if (state == InstanceState.Healthy && assignment.Release > 0 && note == StatusReason.None)
        {
            var component = State.Running.Components[instance.Component] with { Released = assignment.Release, Changed = Next() };
            assignment = assignment with { Release = 0, Changed = Next() };
            Running(running =>
                running with
                {
                    Assignments = running.Assignments.Put(assignment),
                    Components = running.Components.SetItem(instance.Component, component),
                }
            );
        }

        if (state == InstanceState.Healthy && !assignment.HomeMade)
        {
            Running(running =>
                running with
                {
                    Assignments = running.Assignments.Put(assignment with { HomeMade = true, Changed = Next() }),
                }
            );
        }
    }

    public void SetGrace(NodeId node, long graceMs) =>
        State = State with { Running = State.Running with { Graces = State.Running.Graces.SetItem(node, graceMs) } };

    /// <summary>Simulates a new leader, which knows only the reports that arrive from now on.</summary>
    public void Elect()
    {
        (View, Leases) = (ClusterView.Create(Now), LeaseTable.Create(Now));
        Advance(TimeSpan.Zero);
    }

    /// <summary>
    /// Advances time and lets every reporting node report. Each node claims the leases of its instances and is granted them.
    /// </summary>
    public void Advance(TimeSpan time)
    {
        Now += time;
        foreach (var name in Reporting.Keys.Where(name => State.Nodes.FindActive(name) is not null).ToList())
        {
            Report(name);
        }
    }

    public void Report(string name)
    {
        var (capacity, score, tags) = Reporting[name];
        var node = Node(name).Id;
        _sequences[node] = _sequences.GetValueOrDefault(node) + 1;
        var claims = State
            .Running.Assignments.On(node)
            .Where(assignment => assignment is { Wanted: true, IsLeased: true })
            .Select(assignment => new Claim(assignment.Instance, assignment.Generation))
            .ToList();
        var homes = _homes.Where(home => home.Node == name).Select(home => home.Instance).ToList();
        var report = new NodeReport
        {
            Node = node,
            Run = "1",
            Sequence = _sequences[node],
            Capacity = capacity,
            Score = score,
            Tags = tags,
            Claims = claims,
            Applied = _index,
            Homes = new HomeList(homes.Count, homes),
            Space = Space.GetValueOrDefault(name),
            Memory = Memory.GetValueOrDefault(name),
            Standbys = State
                .Running.Assignments.All.Where(assignment =>
                    assignment.Standby == node && Standbys.ContainsKey(assignment.Instance)
                )
                .ToImmutableDictionary(assignment => assignment.Instance, assignment => Standbys[assignment.Instance]),
            Positions = State
                .Running.Assignments.On(node)
                .Where(assignment =>
                    assignment.Role != InstanceRole.Alone && assignment.Spec.Hooks.ContainsKey(HookNames.Position)
                )
                .ToImmutableDictionary(
                    assignment => assignment.Instance,
                    assignment => new ReplicaPosition(
                        assignment.Generation,
                        _index,
                        Positions.TryGetValue(assignment.Instance, out var position) ? position : null
                    )
                ),
        };
        View = View.Observe(report, Now);
        Leases = Leases.Release(report, State.Running.Assignments);
        Leases = claims.Aggregate(Leases, (leases, claim) => leases.Grant(claim, report, Now, Timing.LeaseTtl));
    }

    /// <summary>On all reporting nodes, marks wanted instances as healthy and all others as stopped.</summary>
    public void ConvergeInstances()
    {
        foreach (
            var assignment in State
                .Running.Assignments.All.Where(assignment => Reporting.ContainsKey(Input.NameOf(assignment.Node)))
                .ToList()
        )
        {
            var wanted = assignment.Wanted ? InstanceState.Healthy : InstanceState.Stopped;
            var isVerified = assignment.Wanted && assignment.Verify == assignment.RunVersion;
            if (
                State.Running.StatusOf(assignment) is not { } status
                || status.State != wanted
                || (isVerified && status.Reason != StatusReason.Verified)
                || status.SpecVersion != assignment.RunVersion
            )
            {
                SetStatus(assignment.Instance, wanted, isVerified ? StatusReason.Verified.Sentence() : "");
            }
        }

        Advance(TimeSpan.FromMilliseconds(100));
    }

    public void Apply(Plan plan)
    {
        foreach (var decision in plan.Decisions)
        {
            Apply(decision);
        }

        foreach (var step in plan.Steps)
        {
            Apply(step);
        }
    }

    private void Apply(UpdateStep step)
    {
        var component = State.Running.Components[step.Component];
        switch (step.Action)
        {
            case UpdateAction.Promote:
                Put(component, update => update with { Stage = UpdateStage.Rolling });
                break;
            case UpdateAction.Finish:
                SetFate(component, VersionOutcome.Ran);
                Put(component with { Approved = 0 }, update => update with { Stage = UpdateStage.None });
                break;
            default:
                RollBack(step.Component, step.RollbackVersion);
                SetFate(component, VersionOutcome.Failed);
                SetUpdate(step.Component, update => update with { Failed = component.Version, Reason = step.Reason });
                break;
        }
    }

    /// <summary>Converges instances, plans and applies the plan until a plan is empty.</summary>
    /// <returns>The number of plans before the last, empty one.</returns>
    public int Settle(int maxRounds = 200) => Plans(maxRounds).Count() - 1;

    /// <summary>Yields plans up to the first empty one. Each plan is applied before the next is made.</summary>
    public IEnumerable<Plan> Plans(int maxRounds = 200)
    {
        for (var round = 0; round < maxRounds; round++)
        {
            ConvergeInstances();
            var plan = Planner.Plan(Input);
            Assert.Empty(PlanValidator.Validate(Input, plan));
            yield return plan;
            if (plan.IsEmpty && !plan.ByTime)
            {
                yield break;
            }

            Apply(plan);
            Advance(plan.IsEmpty ? TimeSpan.FromSeconds(1) : TimeSpan.Zero);
        }

        throw new InvalidOperationException($"no silent plan after {maxRounds} rounds");
    }

    private void Apply(Decision decision)
    {
        var running = State.Running;
        var component = running.Components[decision.Instance.Component];
        var assignment = running.Assignments.Find(decision.Instance);
        if (decision.Version > 0)
        {
            component =
                decision.Version == assignment?.SpecVersion
                    ? ApprovedVersions.Of(component, assignment)
                    : ApprovedVersions.Find(running, component)!;
        }

        if (decision.Action == DecisionAction.Promote)
        {
            Promote(assignment!, decision);
            return;
        }

        if (decision.Action == DecisionAction.Await)
        {
            State = State with
            {
                Running = running with
                {
                    Assignments = running.Assignments.Put(assignment! with { AwaitingMs = (long)Now.TotalMilliseconds }),
                },
            };
            return;
        }

        if (decision.Action is DecisionAction.InSync or DecisionAction.OutOfSync)
        {
            Sync(assignment!, decision.Action == DecisionAction.InSync);
            return;
        }

        var assignments = decision.Action switch
        {
            DecisionAction.Remove => running.Assignments.Remove(decision.Instance),
            DecisionAction.Stop => running.Assignments.Put(
                assignment! with
                {
                    Wanted = false,
                    Reason = decision.Reason,
                    Changed = Next(),
                }
            ),
            DecisionAction.Ports => running.Assignments.Put(
                assignment! with
                {
                    Ports = decision.Ports,
                    Restart = Next().Value,
                    Reason = decision.Reason,
                    Changed = Next(),
                }
            ),
            DecisionAction.Restart => running.Assignments.Put(
                assignment! with
                {
                    Restart = Next().Value,
                    Reason = decision.Reason,
                    Changed = Next(),
                }
            ),
            DecisionAction.Start => running.Assignments.Put(
                assignment! with
                {
                    Wanted = true,
                    Reason = decision.Reason,
                    Changed = Next(),
                }
            ),
            DecisionAction.Update => running.Assignments.Put(
                assignment! with
                {
                    Role = Roles.For(running, component.Spec, assignment.Instance, assignment.Node, assignment),
                    Spec = component.Spec,
                    SpecVersion = component.Version,
                    RunVersion = component.RunVersion,
                    VersionAssignedMs = (long)Now.TotalMilliseconds,
                    Verify = 0,
                    Release = component.IsReleasePending ? component.RunVersion : 0,
                    Ports = decision.Ports,
                    Reason = decision.Reason,
                    Changed = Next(),
                }
            ),
            DecisionAction.Standby => running.Assignments.Put(
                assignment! with
                {
                    Standby = decision.Node.Value.Length > 0 ? decision.Node : null,
                }
            ),
            DecisionAction.Verify => running.Assignments.Put(
                assignment! with
                {
                    Verify = assignment.RunVersion,
                    Changed = Next(),
                }
            ),
            _ => running.Assignments.Put(Placed(decision, component)),
        };
        var statuses = decision.Action is DecisionAction.Place or DecisionAction.Remove
            ? running.Statuses.Remove(decision.Instance)
            : running.Statuses;
        var homes = decision.Action switch
        {
            DecisionAction.Remove when assignment!.HomeMade => running.OrphanedHomes.SetItem(
                assignment.Instance,
                new OrphanedHome(
                    assignment.Instance,
                    assignment.Node,
                    Next(),
                    WasPrimary: assignment.Role == InstanceRole.Primary
                )
            ),
            DecisionAction.Place => running.OrphanedHomes.Remove(decision.Instance),
            _ => running.OrphanedHomes,
        };
        State = State with { Running = running with { Assignments = assignments, Statuses = statuses, OrphanedHomes = homes } };
    }

    private void Sync(Assignment assignment, bool isInSync) =>
        Running(running =>
            running with
            {
                Assignments = running.Assignments.Put(
                    assignment with
                    {
                        InSync = isInSync,
                        SyncMs = (long)Now.TotalMilliseconds,
                    }
                ),
            }
        );

    private void Promote(Assignment successor, Decision decision)
    {
        foreach (
            var copy in State
                .Running.Assignments.CopiesOf(successor.Instance)
                .Where(copy => copy.InSync && copy != successor)
                .ToList()
        )
        {
            Sync(copy, isInSync: false);
        }

        var generation = Next();
        var table = decision.Primary is { } primary
            ? State.Running.Assignments.Put(
                primary.WithRole(InstanceRole.Follower, generation.Value) with
                {
                    Wanted = true,
                    Changed = generation,
                }
            )
            : State.Running.Assignments;
        State = State with
        {
            Running = State.Running with
            {
                Assignments = table.Put(
                    successor.WithRole(
                        State.Running.Components[successor.Instance.Component].Spec.IsReplicated
                            ? InstanceRole.Primary
                            : InstanceRole.Alone,
                        generation.Value
                    ) with
                    {
                        Reason = decision.Reason,
                        Changed = generation,
                    }
                ),
            },
        };
    }

    private Assignment Placed(Decision decision, Component component) =>
        new()
        {
            Instance = decision.Instance,
            Node = decision.Node,
            Role = Roles.For(
                State.Running,
                component.Spec,
                decision.Instance,
                decision.Node,
                State.Running.Assignments.Find(decision.Instance)
            ),
            Generation = Next().Value,
            SpecVersion = component.Version,
            RunVersion = component.RunVersion,
            Spec = component.Spec,
            Wanted = true,
            HomeMade = false,
            Restart = 0,
            Release = component.IsReleasePending ? component.RunVersion : 0,
            Ports = decision.Ports,
            Reason = decision.Reason,
            Changed = new LogIndex(_index),
        };

    private void Running(Func<ComponentTables, ComponentTables> change) => State = State with { Running = change(State.Running) };

    private void Put(Node node) => State = State with { Nodes = State.Nodes.Put(node) };

    private LogIndex Next() => new(++_index);
}
