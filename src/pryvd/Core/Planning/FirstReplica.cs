using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Planning;

/// <summary>
/// Decides where a separate part begins. The replica that is placed first becomes the primary, so it must get the data.
/// </summary>
internal static class FirstReplica
{
    /// <summary>Returns why a replica of an instance without any assignment cannot be placed yet, or null.</summary>
    public static string? FindWait(PlanInput input, ClassifiedInstance item)
    {
        var homes = input.Running.OrphanedHomes.Values.Where(home => home.Instance.First == item.Instance.First).ToList();
        var first = homes.Find(home => home.WasPrimary)?.Instance ?? item.Instance.First;
        if (item.Instance != first)
        {
            return $"{input.State.NameOf(first)} is placed first";
        }

        if (homes.Count > 0)
        {
            return null;
        }

        var owner = OwnerOf(item);
        var isReady = input.Running.Assignments.Find(owner) is { } assignment
            ? assignment.Spec.HasDatabase(item.Component.Spec.Parts[0].Name)
            : !input.Running.Components[owner.Component].Spec.Has(owner);
        return isReady && NodeOfOwner(input, item) is not { IsRemoved: true }
            ? null
            : $"it starts on the node of {input.State.NameOf(owner)}, when that project has the new version";
    }

    /// <summary>Returns the node that may have data from the time when the owner ran the part, or null.</summary>
    public static Node? NodeOfOwner(PlanInput input, ClassifiedInstance item)
    {
        var owner = OwnerOf(item);
        var node = input.Running.Assignments.Find(owner)?.Node ?? input.Running.OrphanedHomes.GetValueOrDefault(owner)?.Node;
        return node is { } id ? input.State.Nodes.Find(id) : null;
    }

    private static InstanceId OwnerOf(ClassifiedInstance item) => new(item.Component.Spec.ProjectName, 0);
}
