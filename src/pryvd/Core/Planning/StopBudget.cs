using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Says whether an instance may be stopped on purpose. All instances of its component that do not serve count against
/// <c>parallel</c>. See DESIGN.md.
/// </summary>
/// <param name="nowMs">The cluster time.</param>
internal sealed class StopBudget(ClusterState state, long nowMs)
{
    /// <summary>A forced operation waits no longer than this for another instance.</summary>
    private static readonly TimeSpan MaxForcedWait = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, Dictionary<InstanceId, Absence>> _absences = new(StringComparer.Ordinal);

    /// <summary>Returns for how long a node has not reported, or zero if it reports. The default knows only the records.</summary>
    public Func<Node, TimeSpan> SilenceOf { get; init; } =
        node => node.State == NodeState.Dead || node.IsSilent ? TimeSpan.MaxValue : TimeSpan.Zero;

    /// <summary>The instances that commands outside the state, such as pending proposals, are about to stop.</summary>
    public IEnumerable<InstanceId> Stopping { get; init; } = [];

    /// <summary>Returns whether the instance has to give its room to others.</summary>
    public Func<Assignment, bool> IsDisplaced { get; init; } = _ => false;

    private ILookup<string, InstanceId> Claimed =>
        field ??= state
            .Jobs.Values.SelectMany(job => JobRules.InstancesToStop(state, job))
            .Concat(Stopping)
            .ToLookup(instance => instance.Component, StringComparer.Ordinal);

    public static StopBudget For(PlanInput input)
    {
        var suspect = input.Timing.Suspect;
        return new StopBudget(input.State, input.TimeMs)
        {
            SilenceOf = node => input.View.SilenceOf(node.Id, input.Now) is var silence && silence >= suspect ? silence : default,
            Stopping = input.Stopping,
            IsDisplaced = assignment => Displacement.IsDisplaced(input, assignment),
        };
    }

    /// <summary>Whether an operator wants the instance off its node, although its component may go down.</summary>
    public static bool IsEvicted(ClusterState state, Assignment assignment) =>
        state.Nodes.Find(assignment.Node) is { } node
        && (
            node.State == NodeState.Decommissioning
            || DrainJob.FindRunning(state, node)?.Get(DrainJob.Force) == true
            || RollJob.Ignores(state, node, assignment.Instance.Component)
        );

    /// <summary>Returns null if the instance may be stopped.</summary>
    public StopHold? FindHold(Assignment assignment, StopKind kind)
    {
        var component = state.Running.Components[assignment.Instance.Component];
        if (!HasBudget(component, assignment.Instance) || !HasClients(assignment))
        {
            return null;
        }

        var absences = AbsencesOf(component);
        var others = absences.Values.Where(absence => absence.Instance != assignment.Instance).ToList();

        // An instance of which only a part serves must not wait for another such instance, or no fix could be deployed.
        var isLenient = !state.Running.IsServing(assignment) || IsForced(component, assignment, kind);
        if (kind == StopKind.Move && !isLenient && FindLastingHoldOfMove(component, assignment, others) is { } lasting)
        {
            return lasting;
        }

        var counted = others.FindAll(absence => Counts(absence, component, kind, isLenient));
        var limit = kind == StopKind.Restart ? 1 : component.Spec.EffectiveUpdatePolicy.Parallel;
        if (counted.Count < limit)
        {
            return null;
        }

        var worst = counted.MaxBy(absence => absence.Kind)!;
        var pace = limit == 1 ? "one instance" : $"{limit} instances";
        return worst.Kind switch
        {
            AbsenceKind.Unproven => new StopHold(worst.Text, ByTime: true),
            AbsenceKind.Failed when counted.Count(absence => absence.Kind == AbsenceKind.Failed) >= limit => new StopHold(
                worst.Text,
                NeedsOperator: true
            ),
            _ => new StopHold(
                $"{pace} at a time, so this one waits for {state.NameOf(counted.First(absence => absence.Kind != AbsenceKind.Failed).Instance)}",
                ByTime: counted.Exists(absence => absence.Kind == AbsenceKind.Unproven)
            ),
        };
    }

    /// <summary>Counts an instance that the caller is about to stop or start.</summary>
    public void Spend(InstanceId instance) => Set(Absence.Temporary(instance));

    /// <summary>Stops waiting for an instance that no node can take.</summary>
    public void Strand(InstanceId instance) =>
        Set(new Absence(instance, AbsenceKind.Stranded, $"no node can take {state.NameOf(instance)}"));

    public Absence? AbsenceOf(Component component, InstanceId instance) => AbsencesOf(component).GetValueOrDefault(instance);

    public bool AwaitsAny(Component component) => AbsencesOf(component).Values.Any(item => item.Kind == AbsenceKind.Temporary);

    private static bool HasBudget(Component component, InstanceId instance) =>
        component is { Stopped: false, Deleting: false, Spec.Schedule: null } && component.Spec.Has(instance);

    private bool HasClients(Assignment assignment) =>
        state.Running.IsServing(assignment) || (assignment.Wanted && state.Running.StatusOf(assignment)?.Served.Text.Length > 0);

    private bool IsForced(Component component, Assignment assignment, StopKind kind) =>
        (kind != StopKind.Move && component.IsForced)
        || (kind is StopKind.Move or StopKind.Interruption && IsEvicted(state, assignment));

    private bool Counts(Absence absence, Component component, StopKind kind, bool isLenient) =>
        absence.Kind switch
        {
            AbsenceKind.Temporary => !isLenient || absence.Duration < MaxForcedWait,
            AbsenceKind.Failed => !isLenient,
            AbsenceKind.Unproven => !isLenient && AwaitsProof(state.Running.Assignments.Find(absence.Instance)!, component, kind),
            _ => false,
        };

    /// <summary>Whether a stop waits until another instance has been healthy for <c>healthy_for</c>.</summary>
    private static bool AwaitsProof(Assignment other, Component component, StopKind kind) =>
        kind switch
        {
            StopKind.Move => true,
            StopKind.Restart => !other.IsRestartPending(component),

            // An update has its own rules for how long it watches a new version. A rollback is no trial.
            StopKind.Update => component.Update.Stage == UpdateStage.Returning && other.RunVersion == component.RunVersion,
            _ => false,
        };

    /// <summary>A move repairs nothing, so it neither repeats a failure nor takes the last instance that serves.</summary>
    private StopHold? FindLastingHoldOfMove(Component component, Assignment assignment, List<Absence> others)
    {
        var cause = others.Find(absence => absence.Kind == AbsenceKind.Failed && MayHaveMoved(absence.Instance, assignment.Node));
        if (cause is not null)
        {
            return new StopHold(cause.Text, NeedsOperator: true);
        }

        var isLast =
            others.Count > 0
            && others.TrueForAll(absence => absence.Kind == AbsenceKind.Stranded)
            && state.Running.Assignments.ForComponent(component.Name).Count(other => component.Spec.Has(other.Instance))
                == others.Count + 1;
        return isLast
            ? new StopHold($"{others[0].Text}, and {assignment.DisplayName} is the last that serves", NeedsOperator: true)
            : null;
    }

    /// <summary>Whether the instance has got its node or its version since the drain of the given node began.</summary>
    private bool MayHaveMoved(InstanceId instance, NodeId from)
    {
        if (state.Nodes.Find(from) is not { State: NodeState.Draining } node)
        {
            return false;
        }

        var drain = state.Jobs.Values.LastOrDefault(job => job.Subjects.Contains($"node/{node.Name}"));
        return state.Running.Assignments.Find(instance)!.VersionAssignedMs >= (drain?.StartedMs ?? 0);
    }

    private void Set(Absence absence)
    {
        var component = state.Running.Components[absence.Instance.Component];
        if (HasBudget(component, absence.Instance))
        {
            AbsencesOf(component)[absence.Instance] = absence;
        }
    }

    private Dictionary<InstanceId, Absence> AbsencesOf(Component component)
    {
        if (!_absences.TryGetValue(component.Name, out var absences))
        {
            _absences[component.Name] = absences = state
                .Running.Assignments.ForComponent(component.Name)
                .Where(assignment => HasBudget(component, assignment.Instance))
                .Select(assignment => FindAbsence(component, assignment))
                .OfType<Absence>()
                .ToDictionary(absence => absence.Instance);
            foreach (var instance in Claimed[component.Name].Where(instance => HasBudget(component, instance)))
            {
                absences[instance] = Absence.Temporary(instance);
            }
        }

        return absences;
    }

    private Absence? FindAbsence(Component component, Assignment assignment)
    {
        if (IsDisplaced(assignment))
        {
            return new Absence(assignment.Instance, AbsenceKind.Stranded, $"{assignment.DisplayName} waits for room");
        }

        var silence = state.Nodes.Find(assignment.Node) is { } node ? SilenceOf(node) : TimeSpan.Zero;
        return Absence.Find(state, component, assignment, nowMs, silence);
    }
}
