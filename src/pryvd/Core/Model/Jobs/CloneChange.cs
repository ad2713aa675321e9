using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>
/// A job's request to create, update or delete a clone of a component. It is applied atomically with the job's step.
/// </summary>
/// <param name="Spec">The new spec of the clone, or null to delete the clone with its data.</param>
public sealed record CloneChange(string Name, ComponentSpec? Spec)
{
    /// <summary>
    /// Whether this change creates the clone. If so, the change is rejected when a component with that name already exists.
    /// </summary>
    public bool IsNew { get; init; }
}
