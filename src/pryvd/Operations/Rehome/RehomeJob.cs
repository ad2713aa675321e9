using System.Collections.Immutable;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Assigns an instance that has lost its data to an active node (S7). The instance does not start there: its home counts as
/// already created, so it never starts empty without consent (invariant 11). As with any lost home, an operator then supplies a
/// backup or a folder, or confirms an empty start.
/// </summary>
public static class RehomeJob
{
    private const string Name = "rehome";
    private const string To = "to";

    public static readonly JobKind Kind = new(Name, [new("home", Give, Holds: true)]);

    /// <param name="instance">The instance that has lost its data.</param>
    /// <param name="to">Name of the target node, or null for the best one.</param>
    public static Job Of(InstanceId instance, string? to) => new Job
    {
        Kind = Name,
        Subjects = [JobRules.SubjectOf(instance)],
        Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
        Step = Kind.Steps[0].Name,
    }.With(To, to ?? "");

    private static StepResult Give(Job job, StepInput input)
    {
        var instance = MoveJob.InstanceOf(job);
        if (input.State.Running.Assignments.Find(instance) is not { } held)
        {
            return Fail($"{instance} no longer exists");
        }

        if (input.IsBeingRemoved(held))
        {
            return Fail($"{instance} is being removed");
        }

        // Once this job has stopped the instance, its status no longer shows the data loss.
        if (held.Wanted && !LostHome.IsHomeGone(input.State, held) && !LostHome.Is(input.State, held))
        {
            return Fail($"{instance} has its data on {input.State.Nodes.Find(held.Node)?.Name}, and stays there");
        }

        var wanted = job[To].Length == 0 ? null : input.State.Nodes.FindLiving(job[To]);
        var destination = job[To].Length > 0 && wanted is null ? Destination.None($"there is no node {job[To]}") : input.DestinationOf(MoveJob.Bound(job, held), wanted?.Id);
        if (destination.Node is not { } to)
        {
            return Fail($"{instance} cannot be assigned to another node: {destination.Problem}");
        }

        if (held.Wanted)
        {
            return StepResult.Wait($"stopping {instance} on its previous node") with { Instances = [input.Wish(held, JobDecision.Stop, $"job {job.Id} assigns it to another node")] };
        }

        if (!input.HasStopped(held))
        {
            return StepResult.Wait($"waiting until {instance} is certain to have stopped on its previous node");
        }

        return StepResult.Done($"{instance} is on {to.Name}, still without its data") with
            {
                Instances = [input.Wish(held, JobDecision.Move, $"moved here without its data by job {job.Id}") with { Node = to.Id, Ports = destination.Ports, NodeChanged = to.Changed }],
            };
    }

    private static StepResult Fail(string message) => new(StepTurn.Fail, message);
}
