using System.Collections.Immutable;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Gives an instance that has lost its data to a living node (S7). Nothing starts there: its home counts as made, so that it is never begun empty unasked
/// (invariant 11). A backup, a folder or a person's word comes next, as on any node that has lost a home.
/// </summary>
public static class RehomeJob
{
    private const string Name = "rehome";
    private const string To = "to";

    public static readonly JobKind Kind = new(Name, [new("home", Give, Holds: true)]);

    /// <param name="instance">Which has lost its data.</param>
    /// <param name="to">Name of the node; null for the best one.</param>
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
            return Fail($"there is no {instance} any more");
        }

        if (input.IsBeingRemoved(held))
        {
            return Fail($"{instance} is being removed");
        }

        // What was stopped for this job says only that.
        if (held.Wanted && !LostHome.IsHomeGone(input.State, held) && !LostHome.Is(input.State, held))
        {
            return Fail($"{instance} has its data on {input.State.Nodes.Find(held.Node)?.Name}, and stays there");
        }

        var wanted = job[To].Length == 0 ? null : input.State.Nodes.FindLiving(job[To]);
        var destination = job[To].Length > 0 && wanted is null ? Destination.None($"there is no node {job[To]}") : input.DestinationOf(MoveJob.Bound(job, held), wanted?.Id);
        return destination.Node is not { } to ? Fail($"{instance} gets no other node: {destination.Problem}")
            : held.Wanted ? StepResult.Wait($"{instance} leaves its former node") with { Instances = [input.Wish(held, JobDecision.Stop, $"job {job.Id} gives it another node")] }
            : !input.HasStopped(held) ? StepResult.Wait($"waits until {instance} has ended on its former node for certain")
            : StepResult.Done($"{instance} is on {to.Name}, still without its data") with
            {
                Instances = [input.Wish(held, JobDecision.Move, $"came here without its data by job {job.Id}") with { Node = to.Id, Ports = destination.Ports, NodeChanged = to.Changed }],
            };
    }

    private static StepResult Fail(string message) => new(StepTurn.Fail, message);
}
