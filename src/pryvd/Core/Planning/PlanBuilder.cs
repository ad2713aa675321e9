using System.Globalization;
using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>A plan under construction: the remaining capacity of the nodes, and the decisions so far.</summary>
internal sealed class PlanBuilder
{
    private readonly List<Decision> _decisions = [];
    private readonly List<UpdateStep> _steps = [];
    private readonly List<(PlanWait Wait, bool ByTime)> _waits = [];
    private readonly Dictionary<(string Component, long Version), NodeSearch> _searches = [];
    private readonly Dictionary<InstanceId, Reservation> _reservations = [];
    private readonly Dictionary<InstanceId, DecisionAction> _decided = [];
    private readonly Dictionary<string, (string Why, bool NeedsPerson)> _misses = new(StringComparer.Ordinal);
    private readonly HashSet<string> _released = new(StringComparer.Ordinal);
    private ILookup<string, ClassifiedInstance> _byComponent;
    private bool _isWatching;
    private bool? _isFreeingCapacity;
    private bool? _hasDisplaceable;

    public PlanBuilder(PlanInput input)
    {
        Input = input;
        Instances =
        [
            .. PrimaryFailover
                .Apply(input, Buckets.Classify(input))
                .OrderByDescending(item => item.Component.Spec.Priority)
                .ThenBy(item => item.Instance.Component, StringComparer.Ordinal)
                .ThenBy(item => item.Instance.Copy)
                .ThenBy(item => item.Instance),
        ];
        Pool = new NodePool(input, Instances);
        _byComponent = Instances.ToLookup(item => item.Component.Name, StringComparer.Ordinal);
    }

    public PlanInput Input { get; }

    /// <summary>
    /// All instances, highest priority first. First replicas come before the other replicas, so that primaries are spread across
    /// nodes.
    /// </summary>
    public IReadOnlyList<ClassifiedInstance> Instances { get; private set; }

    public NodePool Pool { get; }

    public StopBudget Budget => field ??= StopBudget.For(Input);

    public CopySpace Space => field ??= new CopySpace(Input);

    public List<Blockage> BlockedStandbys { get; } = [];

    /// <summary>Instances that could not be placed with an earlier version, so that only their update can place them.</summary>
    public List<(ClassifiedInstance Item, Func<bool> Place)> AwaitingUpdate { get; } = [];

    /// <summary>Stopped instances that start with the version that they have, because their update must wait.</summary>
    public List<ClassifiedInstance> StartingUnchanged { get; } = [];

    private ExistingHomes Homes => field ??= new ExistingHomes(Input, Pool);

    /// <summary>Whether any instance is leaving its node, which may free capacity for other instances.</summary>
    public bool IsFreeingCapacity =>
        _isFreeingCapacity ??= Instances.Any(item =>
            item.Bucket is Bucket.Stop or Bucket.Remove || Buckets.IsSurplus(item.Component, item.Instance)
        );

    public IEnumerable<ClassifiedInstance> In(Bucket bucket) => Instances.Where(item => item.Bucket == bucket);

    public IEnumerable<IGrouping<string, ClassifiedInstance>> Components =>
        (IEnumerable<IGrouping<string, ClassifiedInstance>>)_byComponent;

    public Plan Build()
    {
        // An instance may have waited with one version, and then been placed with another.
        _waits.RemoveAll(item => _decided.TryGetValue(item.Wait.Instance, out var action) && action == DecisionAction.Place);
        return new(
            _decisions,
            [.. _waits.Select(item => item.Wait).OrderBy(wait => wait.Instance)],
            _waits.Any(item => item.ByTime)
        )
        {
            Steps = _steps,
            IsWatching = _isWatching,
            BlockedStandbys = BlockedStandbys,
            DueMs = Instances.Min(item => item.DueMs),
        };
    }

    /// <summary>Gives instances other buckets for the remaining steps of the plan.</summary>
    public void Reclassify(List<ClassifiedInstance> items)
    {
        if (items.Count > 0)
        {
            var changed = items.ToDictionary(item => item.Instance);
            Instances = [.. Instances.Select(item => changed.GetValueOrDefault(item.Instance, item))];
            _byComponent = Instances.ToLookup(item => item.Component.Name, StringComparer.Ordinal);
        }
    }

    public bool HasDecision(InstanceId instance) => _decided.ContainsKey(instance);

    public void Wait(ClassifiedInstance item, StopHold hold) =>
        Wait(item with { ByTime = hold.ByTime }, $"{item.Reason}; {hold.Reason}", hold.NeedsOperator);

    /// <param name="needsOperator">Whether an operator must act to end the wait.</param>
    public void Wait(ClassifiedInstance item, string reason, bool needsOperator = false) =>
        _waits.Add((new PlanWait(item.Instance, item.Bucket, reason, needsOperator), item.ByTime));

    /// <param name="rollbackVersion">For a rollback, the version to restore.</param>
    public void Step(Component component, UpdateAction action, string reason, long rollbackVersion = 0) =>
        _steps.Add(new UpdateStep(component.Name, component.Version, action, reason, rollbackVersion));

    public void Decide(
        ClassifiedInstance item,
        DecisionAction action,
        string reason,
        IReadOnlyDictionary<string, int>? ports = null
    )
    {
        var decision = new Decision
        {
            Instance = item.Instance,
            Action = action,
            Bucket = item.Bucket,
            Node = item.Assignment!.Node,
            Reason = reason,
            ComponentVersion = CurrentOf(item).Version,
            AssignmentChanged = item.Assignment.Changed,
        };
        Add(ports is null ? decision : decision with { Ports = ports });
        if (
            action is DecisionAction.Stop or DecisionAction.Restart or DecisionAction.Ports
            || (action == DecisionAction.Update && item.Assignment.RunVersion != item.Component.RunVersion)
        )
        {
            Budget.Spend(item.Instance);
        }
    }

    /// <summary>Changes a primary's quorum, unless the plan has another decision about one of the replicas.</summary>
    public void SetQuorum(ClassifiedInstance primary, CommitQuorum quorum, string reason)
    {
        if (!_decisions.Exists(decision => decision.Instance.First == primary.Instance.First))
        {
            Decide(primary with { Bucket = Bucket.Keep }, DecisionAction.Quorum, reason);
            _decisions[^1] = _decisions[^1] with { Quorum = quorum };
        }
    }

    public void Promote(ClassifiedInstance item)
    {
        Decide(item, DecisionAction.Promote, item.Reason);
        _decisions[^1] = _decisions[^1] with { Primary = Input.Running.Assignments.PrimaryOf(item.Instance) };
    }

    /// <summary>
    /// Adds a decision that marks a follower as in sync or out of sync with its primary. Skipped if the plan already has a
    /// decision about either replica.
    /// </summary>
    public void Sync(ClassifiedInstance item, DecisionAction action, string reason, Assignment primary)
    {
        if (!_decisions.Exists(decision => decision.Instance == item.Instance || decision.Instance == primary.Instance))
        {
            Decide(item with { Bucket = Bucket.Keep }, action, reason);
            _decisions[^1] = _decisions[^1] with { Primary = primary };
        }
    }

    /// <summary>
    /// Chooses the node for an instance's standby copy. Any other decision about the instance takes precedence.
    /// </summary>
    /// <param name="slot">Null to remove the standby.</param>
    public void AssignStandby(
        ClassifiedInstance item,
        NodeSlot? slot,
        string reason,
        DecisionAction action = DecisionAction.Standby
    )
    {
        if (!_decisions.Exists(decision => decision.Instance == item.Instance))
        {
            Decide(item with { Bucket = Bucket.Keep }, action, reason);
            _decisions[^1] = _decisions[^1] with
            {
                Node = slot?.Node.Id ?? new NodeId(""),
                NodeChanged = slot?.Node.Changed ?? LogIndex.Zero,
            };
        }
    }

    /// <summary>
    /// Adds a decision to the plan: record that the standby node has taken a snapshot of the instance's data before the update.
    /// Does nothing if the plan already has a decision for the instance.
    /// </summary>
    public void RecordCopy(ClassifiedInstance item, NodeId node, long snapshotTimeMs)
    {
        if (!_decisions.Exists(decision => decision.Instance == item.Instance))
        {
            Decide(
                item with
                {
                    Bucket = Bucket.Keep,
                },
                DecisionAction.CopyKept,
                $"node {Input.NameOf(node)} has a copy of the project's data"
            );
            _decisions[^1] = _decisions[^1] with { Node = node, CopySnapshotTimeMs = snapshotTimeMs };
        }
    }

    /// <summary>Asks the planner to run again soon, even if no instance is waiting.</summary>
    public void Watch() => _isWatching = true;

    public IEnumerable<ClassifiedInstance> InstancesOf(Component component) => _byComponent[component.Name];

    /// <summary>
    /// Returns true if this instance must wait until another instance has run the new version's 'release' hook. The reason for
    /// waiting is added to the plan.
    /// </summary>
    public bool AwaitsRelease(ClassifiedInstance item)
    {
        if (!item.Component.IsReleasePending)
        {
            return false;
        }

        var releasing = Input
            .Running.Assignments.ForComponent(item.Component.Name)
            .FirstOrDefault(assignment =>
                assignment.Release == item.Component.RunVersion && assignment.Instance != item.Instance
            );
        if (releasing is null && _released.Add(item.Component.Name))
        {
            return false;
        }

        Wait(
            item,
            $"{item.Reason}; its '{HookNames.Release}' hook must run "
                + $"first{(releasing is null ? "" : $", on {releasing.DisplayName}")}"
        );
        return true;
    }

    /// <summary>
    /// Returns true if this is an extra copy of one service and must wait for the main instance to be healthy. The main instance
    /// runs its dependencies, such as a database. Also records the reason in the plan.
    /// </summary>
    private bool AwaitsOwner(ClassifiedInstance item)
    {
        if (item.Assignment is not null || !DesiredInstances.AwaitOwner(Input.Running, item.Component))
        {
            return false;
        }

        Wait(
            item,
            $"{item.Reason}; the project starts when {Input.State.NameOf(new InstanceId(item.Component.Spec.ProjectName, 0))} is healthy"
        );
        return true;
    }

    /// <summary>Assigns the instance to the best node, with the version that it may have, or records why it must wait.</summary>
    public void Place(ClassifiedInstance item, int? parallel)
    {
        var chosen = VersionChoice.For(this, item);
        if (chosen is not null && (PlaceVersion(chosen, parallel) || (parallel is not null && HasDestination(chosen))))
        {
            return;
        }

        if (chosen?.Component.Version != item.Component.Version)
        {
            AwaitingUpdate.Add((item, () => PlaceVersion(item, parallel)));
        }

        if (item.Assignment is not null && NeedsOperatorToPlace(chosen ?? item))
        {
            Budget.Strand(item.Instance);
        }
    }

    /// <summary>Assigns the instance to the best node, with the version in the item, or records why it must wait.</summary>
    /// <returns>Whether the instance was assigned.</returns>
    public bool PlaceVersion(ClassifiedInstance item, int? parallel)
    {
        if (AwaitsOwner(item) || AwaitsRelease(item))
        {
            return false;
        }

        if (ReservationOf(item) is { } reserved)
        {
            Assign(item, reserved.Slot, reserved.Ports, reserved.Reason);
            return true;
        }

        var isUnstarted =
            item.Component.Spec.Kind == MemberKind.Database && !Input.Running.Assignments.CopiesOf(item.Instance).Any();
        if (isUnstarted && FirstReplica.FindWait(Input, item) is { } wait)
        {
            Wait(item, $"{item.Reason}; {wait}");
            return false;
        }

        var search = SearchFor(item);
        if (
            item is { Assignment: null, Component.Spec: { KeepsData: true } spec }
            && Homes.Locate(item.Instance, spec) is var existing
            && existing != default
        )
        {
            return PlaceAtHome(item, search, existing);
        }

        if (isUnstarted && FirstReplica.NodeOfOwner(Input, item) is { IsRemoved: false } node)
        {
            return PlaceOn(item, node);
        }

        if (FindTiedNode(item) is var (need, name))
        {
            if (Input.State.Nodes.FindActive(name) is { } own)
            {
                return PlaceOn(item, own);
            }

            var remedy = "Name a node that has the same in 'constraints'";
            Wait(
                item,
                $"{item.Reason}; it needs {need.Text} of {name}, which has left the cluster. {remedy}",
                needsOperator: true
            );
            return false;
        }

        if (FindPreferred(item) is { } preferred && search.Assign(new Candidate(preferred, 0, []), item.Instance) is { } there)
        {
            Assign(item, preferred, there, $"the project prefers node {preferred.Node.Name}");
            return true;
        }

        if (item.Bucket == Bucket.ReplaceFromDead && PlaceByDisplacing(item, search, parallel))
        {
            return true;
        }

        var key = string.Create(
            CultureInfo.InvariantCulture,
            $"{search.RequirementsKey}/{parallel}/{item.Assignment is null}/{(item.Component.Spec.IsReplicated ? item.Instance.First : default)}"
        );
        if (_misses.TryGetValue(key, out var miss))
        {
            Wait(item, $"{item.Reason}; {miss.Why}", miss.NeedsPerson);
            return false;
        }

        if (search.Best(item.Instance, parallel) is not { } best || search.Assign(best, item.Instance) is not { } ports)
        {
            // Remember that no node was found, and reuse this result for instances with the same requirements. No capacity is
            // freed while a plan is built, so a new search would fail too.
            _misses[key] = miss = (search.WhyNone(item.Instance, parallel), NeedsOperatorToPlace(item));
            Wait(item, $"{item.Reason}; {miss.Why}", miss.NeedsPerson);
            return false;
        }

        Assign(item, best.Slot, ports, PlanExplainer.DescribeChoice(best));
        return true;
    }

    /// <summary>Returns the only node on which a new instance may start, with the reason, or null.</summary>
    private (MachineNeed Need, string Node)? FindTiedNode(ClassifiedInstance item)
    {
        if (
            item is not { Assignment: null, Component.Spec: { Kind: MemberKind.Main, Count: 1, Cloned: null } spec }
            || MachineNeeds.FindIrreplaceable(spec) is not { } need
            || PreferredNodeOf(item.Component) is not [_, ..] name
        )
        {
            return null;
        }

        // The file cannot mean the paths of a node that runs no instances, or that its constraints rule out.
        var isRuledOut =
            Input.State.Nodes.FindActive(name) is { } node
            && (
                node.Role == NodeRole.Witness
                || !node.Has(Duty.Worker)
                || Obstacle.FindInTags(Pool.Find(node.Id)!, spec) is not null
            );
        return isRuledOut ? null : (need, name);
    }

    /// <summary>Returns the project's preferred node if this is its first instance, and that node can take it.</summary>
    private NodeSlot? FindPreferred(ClassifiedInstance item) =>
        item is { Assignment: null, Component.Spec: { Kind: not MemberKind.Spread, Cloned: null } spec }
        && PreferredNodeOf(item.Component) is { } name
        && item.Instance.Copy == 0
        && !Input.Running.Assignments.CopiesOf(item.Instance).Any()
        && Input.State.Nodes.FindActive(name) is { } node
        && Pool.Find(node.Id) is { } slot
        && Obstacle.Find(slot, spec, item.Instance, parallel: null) is null
            ? slot
            : null;

    /// <summary>The paths and addresses in a file are those of the machine through which it was deployed, as under compose.</summary>
    private string? PreferredNodeOf(Component component)
    {
        if (Input.Running.Components.GetValueOrDefault(component.Spec.ProjectName) is { Spec.PreferredNode: [_, ..] name })
        {
            return name;
        }

        if (component.Spec is { Kind: MemberKind.Main, Count: 1 } && MachineNeeds.FindTie(component.Spec) is not null)
        {
            return Input.Running.Versions.Find(component.Name, component.Version)?.Actor.Node;
        }

        return DefaultStandbys.PrefersVoter(component.Spec) && Input.OnlyVoter is { } voter ? Input.NameOf(voter) : null;
    }

    /// <summary>Uses the room of instances that give way, but only if no node has free room. The next plan stops them.</summary>
    private bool PlaceByDisplacing(ClassifiedInstance item, NodeSearch search, int? parallel)
    {
        _hasDisplaceable ??= Input.Running.Assignments.All.Any(Displacement.MayBeDisplaced);
        if (
            !_hasDisplaceable.Value
            || search.Best(item.Instance, parallel: null) is not null
            || search.BestByDisplacing(item.Instance, parallel) is not { } best
            || search.Assign(best, item.Instance) is not { } ports
        )
        {
            return false;
        }

        Assign(item, best.Slot, ports, $"no node has room, so clones or namespaces on node {best.Slot.Node.Name} give way");
        return true;
    }

    /// <summary>Whether no node will take the instance unless an operator acts.</summary>
    public bool NeedsOperatorToPlace(ClassifiedInstance item) => !IsFreeingCapacity && !Pool.All.Any(slot => MayTake(slot, item));

    /// <summary>Keeps room on the best node for an instance that is stopped for a move.</summary>
    /// <returns>False if there is no such room.</returns>
    public bool Reserve(ClassifiedInstance item)
    {
        var search = SearchFor(item);
        if (search.Best(item.Instance, parallel: null) is not { } best || search.Assign(best, item.Instance) is not { } ports)
        {
            return false;
        }

        _reservations[item.Instance] = new Reservation(
            item.Component.Version,
            best.Slot,
            ports,
            PlanExplainer.DescribeChoice(best)
        );
        return true;
    }

    private Reservation? ReservationOf(ClassifiedInstance item) =>
        _reservations.TryGetValue(item.Instance, out var reserved) && reserved.Version == item.Component.Version
            ? reserved
            : null;

    private Component CurrentOf(ClassifiedInstance item) => Input.Running.Components[item.Component.Name];

    private void Add(Decision decision)
    {
        _decisions.Add(decision);
        _decided[decision.Instance] = decision.Action;
    }

    private static bool MayTake(NodeSlot slot, ClassifiedInstance item) =>
        slot.IsInTransition || Obstacle.Find(slot, item.Component.Spec, item.Instance, parallel: null) is null;

    /// <summary>Assigns the instance to the given node, or records why that is not possible yet.</summary>
    public bool PlaceOn(ClassifiedInstance item, Node node)
    {
        if (AwaitsRelease(item))
        {
            return false;
        }

        var slot = Pool.Find(node.Id)!;
        var obstacle = Obstacle.Find(slot, item.Component.Spec, item.Instance, parallel: null);
        if (obstacle is null && SearchFor(item.Component).Assign(new Candidate(slot, 0, []), item.Instance) is { } ports)
        {
            Assign(item, slot, ports, $"node {node.Name} matches");
            return true;
        }

        Wait(
            item,
            $"{item.Reason}; node {node.Name} cannot accept the project now: "
                + $"{obstacle ?? "no port is free in the cluster's port range"}",
            !IsFreeingCapacity && !MayTake(slot, item)
        );
        return false;
    }

    /// <summary>A node reports the folder of a purged instance for a while after the purge.</summary>
    private string DescribeHome(InstanceId instance, NodeSlot home)
    {
        var running = Input.Running;
        var wasPurged = running.IsPurged(instance.Component) || running.EmptyFrom(instance.Component) > 0;
        return wasPurged && !running.OrphanedHomes.ContainsKey(instance)
            ? $"node {home.Node.Name} has reported a folder of the project; data from before the purge is not used"
            : $"its data is on node {home.Node.Name}, and it continues with that data";
    }

    private bool PlaceAtHome(ClassifiedInstance item, NodeSearch search, ExistingHomes.Placement placement)
    {
        if (placement.Home is { } home && search.Assign(new Candidate(home, 0, []), item.Instance) is { } ports)
        {
            Assign(
                item,
                home,
                ports,
                placement.IsWithoutData
                    ? $"no node has the project's data folder. It waits on node {home.Node.Name} until you "
                        + "restore its standby or a backup"
                    : DescribeHome(item.Instance, home)
            );
            _decisions[^1] = _decisions[^1] with { IsDataOnNode = !placement.IsWithoutData };
            return true;
        }

        Wait(
            item,
            $"{item.Reason}; {placement.WaitReason ?? $"its data is on node {placement.Home!.Node.Name}, which has no free port in the cluster's port range"}",
            placement.NeedsOperator && !IsFreeingCapacity
        );
        return false;
    }

    private void Assign(ClassifiedInstance item, NodeSlot slot, IReadOnlyDictionary<string, int> ports, string reason)
    {
        var current = CurrentOf(item).Version;
        var version = item.Component.Version == current ? 0 : item.Component.Version;
        Add(
            new Decision
            {
                Instance = item.Instance,
                Action = DecisionAction.Place,
                Bucket = item.Bucket,
                Node = slot.Node.Id,
                Ports = ports,
                Reason = $"{item.Reason}; {reason}{(version == 0 ? "" : $"; it gets version {version} until it is updated")}",
                Version = version,
                ComponentVersion = current,
                AssignmentChanged = item.Assignment?.Changed ?? LogIndex.Zero,
                NodeChanged = slot.Node.Changed,
            }
        );
        Budget.Spend(item.Instance);
    }

    /// <summary>Whether any node could accept the instance now.</summary>
    public bool HasDestination(ClassifiedInstance item) => DestinationOf(item) is not null;

    public Node? DestinationOf(ClassifiedInstance item) =>
        (ReservationOf(item)?.Slot ?? SearchFor(item).Best(item.Instance, null)?.Slot)?.Node;

    public string WhyNoDestination(ClassifiedInstance item) => SearchFor(item).WhyNone(item.Instance, null);

    /// <summary>
    /// Creates the search for a node that can run the instance. With <c>stays_in</c>, only nodes in the same location as the
    /// instance's first replica qualify. That replica may have been placed earlier in the current plan.
    /// </summary>
    private NodeSearch SearchFor(ClassifiedInstance item)
    {
        var spec = item.Component.Spec;
        var first = spec is { StaysIn.Length: > 0, IsReplicated: true }
            ? Pool.All.FirstOrDefault(slot => slot.HasOtherCopyOf(item.Instance))?.Node
            : null;
        var constrained = DataResidency.SpecOf(Input.State, item.Instance, spec, first);
        return ReferenceEquals(constrained, spec)
            ? SearchFor(item.Component)
            : new NodeSearch(Input, Pool, item.Component with { Spec = constrained }, _byComponent[item.Component.Name]);
    }

    public NodeSearch SearchFor(Component component)
    {
        if (!_searches.TryGetValue((component.Name, component.Version), out var search))
        {
            _searches[(component.Name, component.Version)] = search = new NodeSearch(
                Input,
                Pool,
                component,
                _byComponent[component.Name]
            );
        }

        return search;
    }

    private sealed record Reservation(long Version, NodeSlot Slot, IReadOnlyDictionary<string, int> Ports, string Reason);
}
