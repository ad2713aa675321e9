using System.Collections.Immutable;

namespace Pryvd.Model;

/// <summary>The machines last listed by one discovery source.</summary>
/// <param name="Name">Name of the discovery source: its setting key without the prefix.</param>
/// <param name="Error">Why the last poll failed fully or partly, or empty if it succeeded.</param>
/// <param name="Machines">The machines by name.</param>
public sealed record MachineSource(string Name, string Error, ImmutableSortedDictionary<string, Machine> Machines)
{
    public const int MaxMachines = 5_000;

    public const int MaxErrorLength = 500;

    public static MachineSource Empty(string name) =>
        new(name, "", ImmutableSortedDictionary.Create<string, Machine>(StringComparer.Ordinal));

    public bool HasSameContent(MachineSource other) =>
        Error == other.Error && Machines.Values.SequenceEqual(other.Machines.Values);
}
