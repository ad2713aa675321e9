using System.Collections.Immutable;
using Pryvd.Model;

namespace Pryvd.Discovery;

/// <summary>
/// Merges a discovery source's latest machine list into the stored list. A machine that is no longer listed is retained for a
/// while before it is dropped.
/// </summary>
public static class Inventory
{
    /// <summary>How long to retain a machine that never joined, after its discovery source stops listing it.</summary>
    private const long MissingRetentionMs = 7L * 86_400_000;

    /// <summary>
    /// Maximum size of one discovery source's machine list in the cluster state. The machines that have been missing longest are
    /// dropped first.
    /// </summary>
    private const int MaxCharacters = MachineList.MaxBytes;

    /// <summary>Merges a discovery source's response into its stored machine list.</summary>
    /// <param name="known">The machine list that was stored for this discovery source.</param>
    /// <param name="listing">The discovery source's latest response.</param>
    /// <param name="isNode">Whether a node with the given name exists.</param>
    /// <param name="nowMs">The cluster time.</param>
    public static MachineSource Merge(MachineSource known, DiscoveryResult listing, Func<string, bool> isNode, long nowMs)
    {
        var isEmptied = listing is { Error: "", Machines.Count: 0 } && known.Machines.Values.Any(machine => !machine.IsMissing);
        var error = isEmptied
            ? "the source returned an empty list, which is treated as an error. If the list should be empty, delete the "
                + "source's variable"
            : listing.Error;
        var listed = listing.Machines.ToDictionary(machine => machine.Name, StringComparer.Ordinal);
        var others = known
            .Machines.Values.Where(machine => !listed.ContainsKey(machine.Name))
            .Select(machine => error.Length > 0 || machine.IsMissing ? machine : machine with { MissingMs = nowMs })
            .Where(machine => !machine.IsMissing || nowMs - machine.MissingMs < MissingRetentionMs || isNode(machine.Name));
        return new MachineSource(
            known.Name,
            Clip.To(error, MachineSource.MaxErrorLength),
            Truncate([.. listed.Values, .. others])
        );
    }

    private static ImmutableSortedDictionary<string, Machine> Truncate(IEnumerable<Machine> machines)
    {
        var remaining = MaxCharacters;
        return machines
            .OrderByDescending(machine => machine.IsMissing ? machine.MissingMs : long.MaxValue)
            .Take(MachineSource.MaxMachines)
            .TakeWhile(machine => (remaining -= SizeOf(machine)) >= 0)
            .ToImmutableSortedDictionary(machine => machine.Name, machine => machine, StringComparer.Ordinal);
    }

    private static int SizeOf(Machine machine) =>
        machine.Name.Length + machine.Address.Length + machine.Tags.Items.Sum(tag => tag.Key.Length + tag.Value.Length);
}
