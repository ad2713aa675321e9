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
    public IReadOnlyList<ComponentVersion> ForComponent(string component) => [.. VersionsOf(component).Values];

    public ComponentVersion? Find(string component, long version) => VersionsOf(component).GetValueOrDefault(version);

    /// <summary>
    /// Returns the default rollback target: the newest earlier version that ran and has a different spec. If no such version is
    /// known to have run, returns the newest earlier version that did not fail.
    /// </summary>
    public ComponentVersion? DefaultRollbackTarget(Component current) =>
        LastThatRan(current)
        ?? VersionsOf(current.Name)
            .Values.LastOrDefault(item =>
                item.Version < current.Version && item.Outcome != VersionOutcome.Failed && item.SpecJson != current.SpecJson
            );

    /// <summary>
    /// Returns the target of an automatic rollback: the newest earlier version that ran and has a different spec.
    /// </summary>
    public ComponentVersion? LastThatRan(Component current) =>
        VersionsOf(current.Name)
            .Values.LastOrDefault(item =>
                item.Version < current.Version && item.Outcome == VersionOutcome.Ran && item.SpecJson != current.SpecJson
            );

    public VersionTable Put(ComponentVersion item) =>
        this with
        {
            ByComponent = ByComponent.SetItem(item.Component, VersionsOf(item.Component).SetItem(item.Version, item)),
        };

    public VersionTable Remove(ComponentVersion item)
    {
        var remaining = VersionsOf(item.Component).Remove(item.Version);
        return this with
        {
            ByComponent = remaining.IsEmpty ? ByComponent.Remove(item.Component) : ByComponent.SetItem(item.Component, remaining),
        };
    }

    private ImmutableSortedDictionary<long, ComponentVersion> VersionsOf(string component) =>
        ByComponent.GetValueOrDefault(component, ImmutableSortedDictionary<long, ComponentVersion>.Empty);
}
