using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>A change that a job makes to the clone that it works on, together with a step.</summary>
/// <param name="Spec">The new spec of the clone, or null to delete the clone with its data.</param>
public sealed record CloneChange(string Name, ComponentSpec? Spec)
{
    /// <summary>Whether the change creates the clone. It is rejected if the name is in use.</summary>
    public bool IsNew { get; init; }
}
