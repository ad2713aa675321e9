using Simulation;

namespace EndToEnd.Faults.Recording;

/// <summary>
/// Checks the clients' history for linearizability. Versions constrain the operations before the search: a write replaced the
/// value of the previous version, and an unanswered write had completed by the time any client saw its version.
/// </summary>
internal static class Verdict
{
    public static void RequireLinearizable(IEnumerable<ObservedOperation> history)
    {
        foreach (var register in history.GroupBy(s => s.Key))
        {
            var operations = Operations([.. register]);
            Assert.True(
                Linearizability.IsLinearizable(operations),
                $"not linearizable:\n  {string.Join("\n  ", register.OrderBy(s => s.Start).Select(s => s.ToString()))}"
            );
        }
    }

    /// <summary>Converts the history of one register to the checker's operations.</summary>
    public static IReadOnlyList<Operation> Operations(IReadOnlyList<ObservedOperation> register)
    {
        var values = new Dictionary<long, long> { [0] = 0 };
        foreach (var observed in register.Where(s => s.Version is not null))
        {
            var version = observed.Version!.Value;
            Assert.True(
                values.TryAdd(version, observed.Value) || values[version] == observed.Value,
                $"version {version} has two values: {observed} and {values[version]}"
            );
        }

        var versions = values.ToDictionary(v => v.Value, v => v.Key);
        return [.. register.Select(observed => Operation(observed, register, values, versions))];
    }

    private static Operation Operation(
        ObservedOperation observed,
        IReadOnlyList<ObservedOperation> register,
        Dictionary<long, long> values,
        Dictionary<long, long> versions
    )
    {
        if (!observed.IsWrite)
        {
            return new Operation(observed.Key, false, observed.Value, null, observed.Start, observed.End);
        }

        if (!versions.TryGetValue(observed.Value, out var version))
        {
            return new Operation(observed.Key, true, observed.Value, null, observed.Start, observed.End);
        }

        var end = observed.End == long.MaxValue ? register.Where(s => s.Version >= version).Min(s => s.End) : observed.End;
        long? before = values.TryGetValue(version - 1, out var value) ? value : null;
        return new Operation(observed.Key, true, observed.Value, before, observed.Start, end);
    }
}
