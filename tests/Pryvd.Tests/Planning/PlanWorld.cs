using System.Collections.Immutable;
using Google.Protobuf;
using Pryv.Consensus;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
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

    public ClusterView View { get; private set; } = ClusterView.Begin(TimeSpan.Zero);

    public LeaseBook Leases { get; set; } = LeaseBook.Begin(TimeSpan.Zero);

    /// <summary>The values that each node reports, by node name. A node without an entry does not report.</summary>
    public SortedDictionary<string, (NodeCapacity Capacity, int Score, TagSet Tags)> Reporting { get; } = new(StringComparer.Ordinal);

    /// <summary>The homes that exist on each node, by node name.</summary>
    private readonly HashSet<(string Node, InstanceId Instance)> _homes = [];

    /// <summary>The replication position that each replica reports.</summary>
    public Dictionary<InstanceId, long> Positions { get; } = [];

    /// <summary>The state of each standby, as its node reports it.</summary>
    public Dictionary<InstanceId, StandbyCopy> Copies { get; } = [];

    public PlanInput Input => new() { State = State, View = View, Leases = Leases, Now = Now, FreshAsOf = Now, TimeMs = (long)Now.TotalMilliseconds };

    public HealthTiming Timing => Input.Timing;

    public void AddNode(string name, NodeCapacity capacity, string datacenter = "dc1", NodeState state = NodeState.Ready, TagSet? tags = null, TagSet? reported = null, int score = 100, string group = "", NodeRole role = NodeRole.Auto, string host = "10.0.0.1", uint knows = CommandVersions.Known)
    {
        Put(new Node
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
        });
        Reporting[name] = (capacity, score, reported ?? TagSet.Empty);
        Report(name);
    }

    public Node Node(string name) => State.Nodes.FindLiving(name)!;

    public void SetState(string name, NodeState state)
    {
        Put(Node(name).To(state) with { Changed = Next() });
        if (state is NodeState.Dead or NodeState.Unreachable or NodeState.Decommissioned)
        {
            Reporting.Remove(name);
        }
    }

    public void SetTrouble(string name, NodeTrouble trouble) => Put(Node(name) with { Trouble = trouble, Changed = Next() });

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

    public void Remember(LeftHome left) => Running(running => running with { LeftHomes = running.LeftHomes.SetItem(left.Instance, left) });

    public void SetUsers(InstanceId instance, int count) => State = State with { UserCounts = State.UserCounts.SetItem(instance, count) };

    public void Cordon(string name, bool cordoned) => Put(Node(name) with { Cordoned = cordoned, Changed = Next() });

    public void PutComponent(ComponentSpec spec, bool stopped = false, bool deleting = false) => PutComponent(spec, stopped, deleting, isReturn: false);

    public void SetUpdate(string component, Func<UpdateState, UpdateState> change) => Put(State.Running.Components[component], change);

    public void RestartInTurn(string component) =>
        Running(running => running with { Components = running.Components.SetItem(component, running.Components[component] with { RestartFrom = Next().Value }) });

    private void Put(Component component, Func<UpdateState, UpdateState> change) =>
        Running(running => running with { Components = running.Components.SetItem(component.Name, component with { Update = change(component.Update), Changed = Next() }) });

    private void PutComponent(ComponentSpec spec, bool stopped, bool deleting, bool isReturn)
    {
        var old = State.Running.Components.GetValueOrDefault(spec.Name);
        var version = old is null || !ReferenceEquals(old.Spec, spec) ? (old?.Version ?? 0) + 1 : old.Version;
        var component = new Component
        {
            Spec = spec,
            SpecJson = SpecJson.Write(spec),
            Version = version,
            RunVersion = RunPart.VersionOf(spec, version, old, State.Running.Assignments),
            Stopped = stopped,
            Deleting = deleting,
            Changed = Next(),
        };
        var kept = new ComponentVersion { Component = spec.Name, Version = version, SpecJson = component.SpecJson, TimeMs = 0, Actor = new Actor("", -1, 0), Cause = "" };
        component = component with { Update = UpdateState.Begin(old, component, isReturn) };
        Running(running => running with { Components = running.Components.SetItem(spec.Name, component), Versions = running.Versions.Put(kept) });
        if (old is not null && old.Version < version && State.Running.Assignments.Of(spec.Name).Any(held => held.SpecVersion == old.Version && State.Running.StatusOf(held)?.State == InstanceState.Healthy))
        {
            Settle(old, VersionFate.Ran);
        }
    }

    private void Settle(Component component, VersionFate fate) =>
        Running(running => running with { Versions = running.Versions.Put(running.Versions.Find(component.Name, component.Version)! with { Fate = fate }) });

    public void Set(string setting, int value) => Set(setting, value.ToString(System.Globalization.CultureInfo.InvariantCulture));

    public void Set(string setting, string json)
    {
        var item = new ExtraVar
        {
            Name = new VarName(VarScope.Cluster, setting),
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

    public void SetStatus(InstanceId instance, InstanceState state, string detail = "", StatusNote note = StatusNote.None)
    {
        note = note == StatusNote.None ? LegacyStatusText.Decode(detail) : note;
        var held = State.Running.Assignments.Find(instance)!;
        var sinceMs = State.Running.StatusOf(held) is { } former && former.State == state && former.SpecVersion == held.RunVersion ? former.SinceMs : (long)Now.TotalMilliseconds;
        var runs = note is StatusNote.Releasing or StatusNote.GivenUp ? held.RunVersion - 1 : held.RunVersion;
        var status = new InstanceStatus(instance, held.Node, held.Generation, runs, held.Restart, state, detail, sinceMs, Next()) { ReportedNote = note };
        Running(running => running with { Statuses = running.Statuses.SetItem(instance, status) });
        if (state == InstanceState.Healthy && held.Release > 0 && note == StatusNote.None)
        {
            var component = State.Running.Components[instance.Component] with { Released = held.Release, Changed = Next() };
            held = held with { Release = 0, Changed = Next() };
            Running(running => running with { Assignments = running.Assignments.Put(held), Components = running.Components.SetItem(instance.Component, component) });
        }

        if (state == InstanceState.Healthy && !held.HomeMade)
        {
            Running(running => running with { Assignments = running.Assignments.Put(held with { HomeMade = true, Changed = Next() }) });
        }
    }

    public void SetGrace(NodeId node, long graceMs) => State = State with { Running = State.Running with { Graces = State.Running.Graces.SetItem(node, graceMs) } };

    /// <summary>Simulates a new leader, which knows only the reports that arrive from now on.</summary>
    public void Elect()
    {
        (View, Leases) = (ClusterView.Begin(Now), LeaseBook.Begin(Now));
        Pass(TimeSpan.Zero);
    }

    /// <summary>
    /// Advances time and lets every reporting node report. Each node claims the leases of its instances and is granted them.
    /// </summary>
    public void Pass(TimeSpan time)
    {
        Now += time;
        foreach (var name in Reporting.Keys.Where(name => State.Nodes.FindLiving(name) is not null).ToList())
        {
            Report(name);
        }
    }

    public void Report(string name)
    {
        var (capacity, score, tags) = Reporting[name];
        var node = Node(name).Id;
        _sequences[node] = _sequences.GetValueOrDefault(node) + 1;
        var claims = State.Running.Assignments.On(node).Where(held => held is { Wanted: true, IsLeased: true }).Select(held => new Claim(held.Instance, held.Generation)).ToList();
        var homes = _homes.Where(home => home.Node == name).Select(home => home.Instance).ToList();
        var report = new NodeReport
        {
            Node = node, Run = "1", Sequence = _sequences[node], Capacity = capacity, Score = score, Tags = tags, Claims = claims, Applied = _index,
            Homes = new HomeList(homes.Count, homes),
            Standbys = State.Running.Assignments.All.Where(held => held.Standby == node && Copies.ContainsKey(held.Instance)).ToImmutableDictionary(held => held.Instance, held => Copies[held.Instance]),
            Positions = State.Running.Assignments.On(node).Where(held => held.Role != InstanceRole.Alone && held.Spec.Hooks.ContainsKey(HookNames.Position))
                .ToImmutableDictionary(held => held.Instance, held => new Position(held.Generation, _index, Positions.TryGetValue(held.Instance, out var position) ? position : null)),
        };
        View = View.Observe(report, Now);
        Leases = Leases.Release(report, State.Running.Assignments);
        Leases = claims.Aggregate(Leases, (book, claim) => book.Grant(claim, report, Now, Timing.LeaseTtl));
    }

    /// <summary>On all reporting nodes, marks wanted instances as healthy and all others as stopped.</summary>
    public void Obey()
    {
        foreach (var held in State.Running.Assignments.All.Where(held => Reporting.ContainsKey(Input.NameOf(held.Node))).ToList())
        {
            var wanted = held.Wanted ? InstanceState.Healthy : InstanceState.Stopped;
            var isVerified = held.Wanted && held.Verify == held.RunVersion;
            if (State.Running.StatusOf(held) is not { } status || status.State != wanted || (isVerified && status.Note != StatusNote.Verified) || status.SpecVersion != held.RunVersion)
            {
                SetStatus(held.Instance, wanted, isVerified ? StatusNote.Verified.Sentence() : "");
            }
        }

        Pass(TimeSpan.FromMilliseconds(100));
    }

    public void CarryOut(Plan plan)
    {
        foreach (var decision in plan.Decisions)
        {
            CarryOut(decision);
        }

        foreach (var step in plan.Steps)
        {
            CarryOut(step);
        }
    }

    private void CarryOut(UpdateStep step)
    {
        var component = State.Running.Components[step.Component];
        switch (step.Action)
        {
            case UpdateAction.Promote:
                Put(component, update => update with { Stage = UpdateStage.Rolling });
                break;
            case UpdateAction.Finish:
                Settle(component, VersionFate.Ran);
                Put(component, update => update with { Stage = UpdateStage.None });
                break;
            default:
                PutComponent(State.Running.Versions.Find(step.Component, step.Back)!.Spec, stopped: false, deleting: false, isReturn: true);
                Settle(component, VersionFate.Failed);
                SetUpdate(step.Component, update => update with { Failed = component.Version, Reason = step.Reason });
                break;
        }
    }

    /// <summary>Converges instances, plans and applies the plan until a plan is empty.</summary>
    /// <returns>The number of plans before the last, empty one.</returns>
    public int Settle(int most = 200) => Plans(most).Count() - 1;

    /// <summary>Yields plans up to the first empty one. Each plan is applied before the next is made.</summary>
    public IEnumerable<Plan> Plans(int most = 200)
    {
        for (var round = 0; round < most; round++)
        {
            Obey();
            var plan = Planner.Plan(Input);
            Assert.Empty(PlanCheck.Problems(Input, plan));
            yield return plan;
            if (plan.IsSilent && !plan.ByTime)
            {
                yield break;
            }

            CarryOut(plan);
            Pass(plan.IsSilent ? TimeSpan.FromSeconds(1) : TimeSpan.Zero);
        }

        throw new InvalidOperationException($"no silent plan after {most} rounds");
    }

    private void CarryOut(Decision decision)
    {
        var running = State.Running;
        var component = running.Components[decision.Instance.Component];
        var held = running.Assignments.Find(decision.Instance);
        if (decision.Action == DecisionAction.Promote)
        {
            Promote(held!, decision);
            return;
        }

        if (decision.Action == DecisionAction.Await)
        {
            State = State with { Running = running with { Assignments = running.Assignments.Put(held! with { AwaitingMs = (long)Now.TotalMilliseconds }) } };
            return;
        }

        if (decision.Action is DecisionAction.InSync or DecisionAction.OutOfSync)
        {
            Sync(held!, decision.Action == DecisionAction.InSync);
            return;
        }

        var assignments = decision.Action switch
        {
            DecisionAction.Remove => running.Assignments.Remove(decision.Instance),
            DecisionAction.Stop => running.Assignments.Put(held! with { Wanted = false, Reason = decision.Reason, Changed = Next() }),
            DecisionAction.Ports => running.Assignments.Put(held! with { Ports = decision.Ports, Restart = Next().Value, Reason = decision.Reason, Changed = Next() }),
            DecisionAction.Restart => running.Assignments.Put(held! with { Restart = Next().Value, Reason = decision.Reason, Changed = Next() }),
            DecisionAction.Start => running.Assignments.Put(held! with { Wanted = true, Reason = decision.Reason, Changed = Next() }),
            DecisionAction.Update => running.Assignments.Put(held! with { Role = Roles.Of(running, component.Spec, held.Instance, held.Node, held), Spec = component.Spec, SpecVersion = component.Version, RunVersion = component.RunVersion, GivenMs = (long)Now.TotalMilliseconds, Verify = 0, Release = component.IsToRelease ? component.RunVersion : 0, Ports = decision.Ports, Reason = decision.Reason, Changed = Next() }),
            DecisionAction.Standby => running.Assignments.Put(held! with { Standby = decision.Node.Value.Length > 0 ? decision.Node : null }),
            DecisionAction.Verify => running.Assignments.Put(held! with { Verify = held.RunVersion, Changed = Next() }),
            _ => running.Assignments.Put(Placed(decision, component)),
        };
        var statuses = decision.Action is DecisionAction.Place or DecisionAction.Remove ? running.Statuses.Remove(decision.Instance) : running.Statuses;
        var homes = decision.Action switch
        {
            DecisionAction.Remove when held!.HomeMade => running.LeftHomes.SetItem(held.Instance, new LeftHome(held.Instance, held.Node, Next(), WasPrimary: held.Role == InstanceRole.Primary)),
            DecisionAction.Place => running.LeftHomes.Remove(decision.Instance),
            _ => running.LeftHomes,
        };
        State = State with { Running = running with { Assignments = assignments, Statuses = statuses, LeftHomes = homes } };
    }

    private void Sync(Assignment held, bool isInSync) =>
        Running(running => running with { Assignments = running.Assignments.Put(held with { InSync = isInSync, SyncMs = (long)Now.TotalMilliseconds }) });

    private void Promote(Assignment heir, Decision decision)
    {
        foreach (var copy in State.Running.Assignments.CopiesOf(heir.Instance).Where(copy => copy.InSync && copy != heir).ToList())
        {
            Sync(copy, isInSync: false);
        }

        var generation = Next();
        var table = decision.Primary is { } primary ? State.Running.Assignments.Put(primary.As(InstanceRole.Follower, generation.Value) with { Wanted = true, Changed = generation }) : State.Running.Assignments;
        State = State with { Running = State.Running with { Assignments = table.Put(heir.As(State.Running.Components[heir.Instance.Component].Spec.IsReplicated ? InstanceRole.Primary : InstanceRole.Alone, generation.Value) with { Reason = decision.Reason, Changed = generation }) } };
    }

    private Assignment Placed(Decision decision, Component component) => new()
    {
        Instance = decision.Instance,
        Node = decision.Node,
        Role = Roles.Of(State.Running, component.Spec, decision.Instance, decision.Node, State.Running.Assignments.Find(decision.Instance)),
        Generation = Next().Value,
        SpecVersion = component.Version,
        RunVersion = component.RunVersion,
        Spec = component.Spec,
        Wanted = true,
        HomeMade = false,
        Restart = 0,
        Release = component.IsToRelease ? component.RunVersion : 0,
        Ports = decision.Ports,
        Reason = decision.Reason,
        Changed = new LogIndex(_index),
    };

    private void Running(Func<ComponentTables, ComponentTables> change) => State = State with { Running = change(State.Running) };

    private void Put(Node node) => State = State with { Nodes = State.Nodes.Put(node) };

    private LogIndex Next() => new(++_index);
}
