using System.Collections.Immutable;

namespace Pryvd.Model;

/// <summary>
/// All variables, by scope and then by key. Tombstones of deleted variables are also kept in the order in which they will be
/// purged.
/// </summary>
public sealed record VarTable
{
    public static readonly VarTable Empty = new();

    private static readonly ImmutableSortedDictionary<string, ExtraVar> NoVars = ImmutableSortedDictionary.Create<
        string,
        ExtraVar
    >(StringComparer.Ordinal);

    private ImmutableSortedDictionary<VarScope, ImmutableSortedDictionary<string, ExtraVar>> Scopes { get; init; } =
        ImmutableSortedDictionary<VarScope, ImmutableSortedDictionary<string, ExtraVar>>.Empty;

    private ImmutableSortedSet<Tombstone> Tombstones { get; init; } = ImmutableSortedSet<Tombstone>.Empty;

    /// <summary>Number of variables, excluding deleted ones.</summary>
    public int Count { get; private init; }

    public int DeletedCount => Tombstones.Count;

    /// <summary>Total size of the variables in bytes, which counts toward the cluster's size limit for variables.</summary>
    public long Size { get; private init; }

    /// <summary>The oldest tombstone, or null if there is none.</summary>
    public ExtraVar? OldestDeleted => Tombstones.IsEmpty ? null : FindAny(Tombstones[0].Name);

    public ExtraVar? Find(VarName name) => FindAny(name) is { Deleted: false } found ? found : null;

    /// <summary>Like <see cref="Find"/>, but also returns a deleted variable.</summary>
    public ExtraVar? FindAny(VarName name) =>
        Scopes.TryGetValue(name.Scope, out var scope) ? scope.GetValueOrDefault(name.Key) : null;

    public IEnumerable<ExtraVar> InScope(VarScope scope) =>
        Scopes.TryGetValue(scope, out var found) ? found.Values.Where(item => !item.Deleted) : [];

    /// <summary>Returns all variables that are not deleted, sorted by name.</summary>
    public IEnumerable<ExtraVar> All() => Scopes.Values.SelectMany(scope => scope.Values).Where(item => !item.Deleted);

    /// <summary>Returns the deleted variables that still have a record.</summary>
    public IEnumerable<ExtraVar> AllDeleted() => Tombstones.Select(item => FindAny(item.Name)!);

    /// <summary>Builds a table from many variables at once. The names must be unique.</summary>
    public static VarTable From(IReadOnlyList<ExtraVar> items) =>
        new()
        {
            Scopes = items
                .GroupBy(item => item.Name.Scope)
                .ToImmutableSortedDictionary(
                    scope => scope.Key,
                    scope => NoVars.AddRange(scope.Select(item => KeyValuePair.Create(item.Name.Key, item)))
                ),
            Tombstones = [.. items.Where(item => item.Deleted).Select(Tombstone.From)],
            Count = items.Count(item => !item.Deleted),
            Size = items.Sum(item => (long)item.Size),
        };

    public VarTable Put(ExtraVar item)
    {
        var scope = Scopes.GetValueOrDefault(item.Name.Scope, NoVars);
        var old = scope.GetValueOrDefault(item.Name.Key);
        return this with
        {
            Scopes = Scopes.SetItem(item.Name.Scope, scope.SetItem(item.Name.Key, item)),
            Tombstones = UpdateTombstones(old, item),
            Count = Count + CountIfActive(item) - CountIfActive(old),
            Size = Size + item.Size - (old?.Size ?? 0),
        };
    }

    public VarTable Remove(ExtraVar item)
    {
        var scope = Scopes[item.Name.Scope].Remove(item.Name.Key);
        return this with
        {
            Scopes = scope.IsEmpty ? Scopes.Remove(item.Name.Scope) : Scopes.SetItem(item.Name.Scope, scope),
            Tombstones = UpdateTombstones(item, null),
            Count = Count - CountIfActive(item),
            Size = Size - item.Size,
        };
    }

    private static int CountIfActive(ExtraVar? item) => item is { Deleted: false } ? 1 : 0;

    private ImmutableSortedSet<Tombstone> UpdateTombstones(ExtraVar? old, ExtraVar? item)
    {
        var tombstones = old is { Deleted: true } ? Tombstones.Remove(Tombstone.From(old)) : Tombstones;
        return item is { Deleted: true } ? tombstones.Add(Tombstone.From(item)) : tombstones;
    }

    private readonly record struct Tombstone(long Index, VarName Name) : IComparable<Tombstone>
    {
        public static Tombstone From(ExtraVar item) => new(item.Index.Value, item.Name);

        public int CompareTo(Tombstone other)
        {
            var indexes = Index.CompareTo(other.Index);
            return indexes != 0 ? indexes : Name.CompareTo(other.Name);
        }
    }
}
