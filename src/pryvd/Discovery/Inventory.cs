using System.Collections.Immutable;
using Pryvd.Model;

namespace Pryvd.Discovery;

/// <summary>
/// Merges a new listing into what is known from a discovery source. A machine is dropped only some time after the source stops
/// listing it.
/// </summary>
public static class Inventory
{
    /// <summary>How long a missing machine that is not a node is retained.</summary>
    private const long MissingRetentionMs = 7L * 86_400_000;

    /// <summary>
    /// Maximum size of one source in the cluster's state. The machines that have been missing longest are dropped first.
    /// </summary>
    private const int MaxCharacters = MachineList.MaxBytes;

    /// <param name="known">The previous state of the source.</param>
    /// <param name="listing">The source's latest response.</param>
    /// <param name="isNode">Whether a node with the given name exists.</param>
    /// <param name="nowMs">The cluster time.</param>
    public static MachineSource Merge(MachineSource known, DiscoveryResult listing, Func<string, bool> isNode, long nowMs)
    {
        var isEmptied = listing is { Error: "", Machines.Count: 0 } && known.Machines.Values.Any(machine => !machine.IsMissing);
        var error = isEmptied
            ? "its list is empty, which is treated as an error; delete its variable if the list should be empty"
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
