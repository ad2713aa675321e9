using System.Collections.Immutable;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>
/// Assigns an instance whose data was lost to a working node. The instance stays stopped until an operator supplies a backup or a
/// data folder, or confirms an empty start. It must never start empty without consent (invariant 11 in promises.md).
/// </summary>
public static class RehomeJob
{
    private const string Name = "rehome";
    private static readonly JobField<string> To = JobField.Text("to");

    public static readonly JobKind Kind = new(Name, [new("home", Reassign, LocksSubjects: true)]);

    /// <param name="instance">The instance that has lost its data.</param>
    /// <param name="to">Name of the target node, or null to let the cluster choose the best node.</param>
    public static Job Create(InstanceId instance, string? to) =>
        new Job
        {
            Kind = Name,
            Subjects = [JobRules.SubjectOf(instance)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }.With(To, to ?? "");

    private static StepResult Reassign(Job job, StepInput input)
    {
        var instance = MoveJob.InstanceOf(job);
        if (input.State.Running.Assignments.Find(instance) is not { } assignment)
        {
            return Fail($"{input.State.NameOf(instance)} no longer exists");
        }

        if (input.IsBeingRemoved(assignment))
        {
            return Fail($"{input.State.NameOf(instance)} is being removed");
        }

        // Check for data loss only while the instance should be running. After this job has stopped the instance, its status no
        // longer shows the loss.
        if (
            assignment.Wanted
            && !LostHome.IsHomeNodeRemoved(input.State, assignment)
            && !LostHome.IsLost(input.State, assignment)
        )
        {
            return Fail(
                $"{input.State.NameOf(instance)} has its data on {input.State.Nodes.Find(assignment.Node)?.Name}, and stays there"
            );
        }

        var current = WithCurrentConstraints(input, assignment);
        if (
            job.Get(To).Length == 0
            && input.State.Cluster?.Restoration is not { IsDrill: true }
            && MachineNeeds.FindIrreplaceable(current.Spec) is { } need
        )
        {
            return Fail(
                $"{input.State.NameOf(instance)} needs {need.Text} of its lost machine. Provide that on a node, and name the node: "
                    + $"'{Suggestion.BackupRestore.For(input.State, instance.First)} --to NODE'"
            );
        }

        var requested = job.Get(To).Length == 0 ? null : input.State.Nodes.FindActive(job.Get(To));
        var destination =
            job.Get(To).Length > 0 && requested is null
                ? Destination.None($"there is no node {job.Get(To)}")
                : input.DestinationOf(MoveJob.ForPlacement(job, current), requested?.Id);
        if (destination.Node is not { } to)
        {
            return Fail($"{input.State.NameOf(instance)} cannot be assigned to another node: {destination.Error}");
        }

        if (assignment.Wanted)
        {
            return StepResult.Wait($"stopping {input.State.NameOf(instance)} on its previous node") with
            {
                Instances = [input.Decide(assignment, JobDecision.Stop, $"job {job.Id} assigns the project to another node")],
            };
        }

        if (!input.HasStopped(assignment))
        {
            return StepResult.Wait($"waiting until {input.State.NameOf(instance)} is known to have stopped on its previous node");
        }

        return StepResult.Done($"{input.State.NameOf(instance)} is assigned to {to.Name}, but its data is not restored yet") with
        {
            Instances =
            [
                input.Decide(
                    assignment,
                    JobDecision.Move,
                    $"job {job.Id} assigned the project to this node without its data"
                ) with
                {
                    Node = to.Id,
                    Ports = destination.Ports,
                    NodeChanged = to.Changed,
                },
            ],
        };
    }

    /// <summary>
    /// An instance on a removed node is never updated, so its own constraints may still name that node. Only the component's
    /// current constraints can allow another one.
    /// </summary>
    private static Assignment WithCurrentConstraints(StepInput input, Assignment assignment)
    {
        var spec = input.State.Running.Components.GetValueOrDefault(assignment.Instance.Component)?.Spec ?? assignment.Spec;
        return assignment with { Spec = assignment.Spec with { Constraints = spec.Constraints } };
    }

    private static StepResult Fail(string message) => new(StepOutcome.Fail, message);
}
