using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Chooses a stateless instance to move so that a component is spread evenly, for example after a node comes back. A move is
/// needed if one node has at least two more of the component's instances than another. Each move reduces the imbalance, so the
/// process terminates.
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
        int CountBeside(Assignment assignment) => search.Counts.On(builder.Pool.Find(assignment.Node)!);

        var crowded = input
            .Running.Assignments.ForComponent(component.Name)
            .GroupBy(assignment => assignment.Node)
            .Where(together => CountBeside(together.First()) > 1 && !together.Any(assignment => MustStay(input, assignment)))
            .Select(together => together.Last())
            .OrderBy(CountBeside)
            .LastOrDefault();
        if (
            crowded is null
            || search.Best(crowded.Instance, parallel: null) is not { } best
            || best.OnNode + 1 >= CountBeside(crowded)
            || Destinations.Choose(input, crowded, best.Slot.Node.Id).Node is not { } to
        )
        {
            return null;
        }

        var from = input.State.Nodes.Find(crowded.Node)!;
        var count = CountBeside(crowded);
        var reason = $"node {from.Name} has {count} instances of {component.Name}, and node {to.Name} has {best.OnNode}";
        return new InstanceMove(crowded.Instance, from, to, reason);
    }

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
}
