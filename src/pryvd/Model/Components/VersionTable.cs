using System.Collections.Immutable;

namespace Pryvd.Model.Components;

/// <summary>An immutable table of the retained versions of all components.</summary>
public sealed record VersionTable
{
    public static readonly VersionTable Empty = new();

    private ImmutableSortedDictionary<string, ImmutableSortedDictionary<long, ComponentVersion>> ByComponent { get; init; } =
        ImmutableSortedDictionary.Create<string, ImmutableSortedDictionary<long, ComponentVersion>>(StringComparer.Ordinal);

    public IEnumerable<ComponentVersion> All => ByComponent.Values.SelectMany(versions => versions.Values);

    /// <summary>Returns the versions of a component, oldest first.</summary>
    public IReadOnlyList<ComponentVersion> Of(string component) => [.. VersionsOf(component).Values];

    public ComponentVersion? Find(string component, long version) => VersionsOf(component).GetValueOrDefault(version);

    /// <summary>
    /// Returns the target of a rollback that names no version: the newest earlier version that ran and has a different spec. If
    /// none is known to have run, the newest one that did not fail.
    /// </summary>
    public ComponentVersion? Before(Component present) => LastThatRan(present) ?? VersionsOf(present.Name).Values
        .LastOrDefault(item => item.Version < present.Version && item.Fate != VersionFate.Failed && item.SpecJson != present.SpecJson);

    /// <summary>
    /// Returns the target of an automatic rollback: the newest earlier version that ran and has a different spec.
    /// </summary>
    public ComponentVersion? LastThatRan(Component present) => VersionsOf(present.Name).Values
        .LastOrDefault(item => item.Version < present.Version && item.Fate == VersionFate.Ran && item.SpecJson != present.SpecJson);

    public VersionTable Put(ComponentVersion item) =>
        this with { ByComponent = ByComponent.SetItem(item.Component, VersionsOf(item.Component).SetItem(item.Version, item)) };

    public VersionTable Remove(ComponentVersion item)
    {
        var left = VersionsOf(item.Component).Remove(item.Version);
        return this with { ByComponent = left.IsEmpty ? ByComponent.Remove(item.Component) : ByComponent.SetItem(item.Component, left) };
    }

    private ImmutableSortedDictionary<long, ComponentVersion> VersionsOf(string component) =>
        ByComponent.GetValueOrDefault(component, ImmutableSortedDictionary<long, ComponentVersion>.Empty);
}
