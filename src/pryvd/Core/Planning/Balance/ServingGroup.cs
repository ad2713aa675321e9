using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Planning;

/// <summary>
/// The instances that a project cannot serve without: its main instance and the primaries of its databases. Each instance of a
/// component with several is a group of its own.
/// </summary>
internal sealed class ServingGroup(ComponentSpec project, List<Assignment> members)
{
    /// <summary>The name that users know.</summary>
    public string Name => project.Count > 1 ? $"{members[^1].Instance.First}" : project.Name;

    public string PreferredNode => project.PreferredNode;

    /// <summary>Databases come first, as in a drain.</summary>
    public List<Assignment> Members => members;

    public List<NodeId> Nodes { get; } = [.. members.Select(member => member.Node).Distinct()];

    public static IEnumerable<ServingGroup> All(ComponentTables running) =>
        running
            .Assignments.All.Where(assignment => IsNeeded(running, assignment))
            .GroupBy(assignment => (Project: assignment.Spec.ProjectName, assignment.Instance.Ordinal))
            .Where(group => running.Components.ContainsKey(group.Key.Project))
            .Select(group => new ServingGroup(
                running.Components[group.Key.Project].Spec,
                [.. group.OrderBy(member => member.Spec.Kind == MemberKind.Main)]
            ));

    /// <summary>Returns the nodes to which an operator has moved members, or on which an operator has chosen a primary.</summary>
    public List<NodeId> ChosenNodes(ComponentTables running) =>
        [
            .. members
                .Select(member =>
                    member.Role == InstanceRole.Alone
                        ? member.ChosenNode
                        : running.Assignments.CopiesOf(member.Instance).FirstOrDefault(copy => copy.IsChosenPrimary)?.Node
                )
                .OfType<NodeId>()
                .Distinct(),
        ];

    /// <summary>Several instances without data stand in for each other, and <see cref="Respreading"/> spreads them.</summary>
    private static bool IsNeeded(ComponentTables running, Assignment assignment) =>
        assignment is { Role: not InstanceRole.Follower, Spec: { OnEachNode: false, Schedule: null, Cloned: null } spec }
        && spec.Kind != MemberKind.Spread
        && (spec.KeepsData || spec.Count == 1)
        && !RunOnce.AppliesTo(spec)
        && running.Components.GetValueOrDefault(spec.Name) is { Stopped: false, Deleting: false };
}
