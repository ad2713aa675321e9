using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Chooses a stateless instance to move so that a component is spread evenly, for example after a node comes back. A move is
/// needed if one node or failure domain has at least two more of the component's instances than another. Each move reduces the
/// imbalance, so the process terminates.
/// </summary>
internal static class Respreading
{
    /// <summary>Delay before an instance is moved again after a failed or cancelled move.</summary>
    private const long RetryAfterMs = 3_600_000;

    private static readonly JobField<bool> Spreading = JobField.Flag("spreading");

    public static Job CreateJob(InstanceMove move) => MoveJob.Create(move.Instance, move.To!.Name).With(Spreading, true);

    public static bool IsUnderWay(ClusterState state) => state.Jobs.Values.Any(job => job.IsOpen && job.Get(Spreading));

    public static InstanceMove? ChooseMove(PlanInput input)
    {
        var settled = input.Running.Components.Values.Where(component => IsSettled(input, component)).ToList();
        if (settled.Count == 0)
        {
            return null;
        }

        var builder = new PlanBuilder(input);
        return settled.Select(component => ChooseMove(builder, component)).FirstOrDefault(move => move is not null);
    }

    private static InstanceMove? ChooseMove(PlanBuilder builder, Component component)
    {
        var (input, search) = (builder.Input, builder.SearchFor(component));
        var instances = input.Running.Assignments.ForComponent(component.Name).ToList();
        if (instances.Count == 0 || search.Best(instances[0].Instance, parallel: null) is not { } best)
        {
            return null;
        }

        var crowded = instances
            .GroupBy(assignment => assignment.Node)
            .Select(together =>
                (Instances: together, Gain: FindGain(search.Counts, component.Spec, builder.Pool.Find(together.Key)!, best.Slot))
            )
            .Where(source => source.Gain is not null && !source.Instances.Any(assignment => MustStay(input, assignment)))
            .OrderByDescending(source => source.Gain!.Level)
            .ThenBy(source => source.Gain!.Difference)
            .LastOrDefault();
        if (crowded.Gain is null || Destinations.Choose(input, crowded.Instances.Last(), best.Slot.Node.Id).Node is not { } to)
        {
            return null;
        }

        return new InstanceMove(
            crowded.Instances.Last().Instance,
            input.State.Nodes.Find(crowded.Instances.Key)!,
            to,
            crowded.Gain.Reason
        );
    }

    /// <summary>
    /// Compares the nodes, and then their failure domains, in the order in which placement does. The first level that the move
    /// would change decides. Returns null if that level would not become more even.
    /// </summary>
    private static Gain? FindGain(SpreadCounts counts, ComponentSpec spec, NodeSlot from, NodeSlot to)
    {
        for (var level = 0; level <= spec.Spread.Count; level++)
        {
            var (source, target) = (Describe(counts, spec, from, level), Describe(counts, spec, to, level));
            var difference = source.Count - target.Count;
            if (source.Name != target.Name && difference != 1)
            {
                var reason = $"{source.Name} has {source.Count} instances of {spec.Name}, and {target.Name} has {target.Count}";
                return difference > 1 ? new Gain(level, difference, reason) : null;
            }
        }

        return null;
    }

    private static (string Name, int Count) Describe(SpreadCounts counts, ComponentSpec spec, NodeSlot slot, int level) =>
        level == 0
            ? ($"node {slot.Node.Name}", counts.On(slot))
            : ($"{spec.Spread[level - 1]} '{Tags.ValueOf(slot, spec.Spread[level - 1])}'", counts.In(slot)[level - 1]);

    /// <summary>
    /// Whether the component is stateless and all its instances are serving. Only then may one of them be stopped briefly to move
    /// it.
    /// </summary>
    private static bool IsSettled(PlanInput input, Component component) =>
        component is { Stopped: false, Deleting: false, Update: { Stage: UpdateStage.None, IsPaused: false } }
        && component.Spec is { MayRunElsewhere: true, IsReplicated: false, Schedule: null }
        && !RunOnce.AppliesTo(component.Spec)
        && input.Running.Assignments.ForComponent(component.Name).Count() == component.Spec.Count
        && input
            .Running.Assignments.ForComponent(component.Name)
            .All(assignment =>
                assignment.Wanted
                && assignment.SpecVersion == component.Version
                && !assignment.IsRestartPending(component)
                && input.Running.IsHealthyAndCurrent(assignment)
                && input.State.Nodes.Find(assignment.Node) is { State: NodeState.Ready }
            );

    /// <summary>Whether the instance must stay on its node, because an operator moved it there or a job is using it.</summary>
    private static bool MustStay(PlanInput input, Assignment assignment) =>
        input
            .State.Jobs.Values.Where(job => job.Subjects.Contains(JobRules.SubjectOf(assignment.Instance)))
            .Any(job => job.IsOpen || (job.Kind == MoveJob.Kind.Name && KeepsInPlace(input, job, assignment)));

    private static bool KeepsInPlace(PlanInput input, Job move, Assignment assignment) =>
        move.State == JobState.Done
            ? !move.Get(Spreading) && move.Changed.Value >= assignment.Generation
            : input.TimeMs - input.State.PastMs(move.ChangedMs) < RetryAfterMs;

    /// <param name="Level">0 for nodes, and then the failure domains, widest first.</param>
    private sealed record Gain(int Level, int Difference, string Reason);
}
