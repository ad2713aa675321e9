using System.Collections.Immutable;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'machine_sources' table, keyed by the name of the discovery source.</summary>
public static class MachineSourceRow
{
    public static byte[] Write(MachineSource source) =>
        new CanonicalJson()
            .Text("name", source.Name)
            .OptionalText("problem", source.Error)
            .Objects(
                "machines",
                source.Machines.Values.Select(machine =>
                    new CanonicalJson()
                        .Text("name", machine.Name)
                        .OptionalText("address", machine.Address)
                        .Tags("tags", machine.Tags)
                        .OptionalNumber("missing_ms", machine.MissingMs)
                )
            )
            .End();

    public static MachineSource Read(string key, string json) =>
        RowReader.Read(key, json, row => new MachineSource(
            row.Text("name"),
            row.OptionalText("problem"),
            row.Objects("machines", machine => new Machine(
                    machine.Text("name"),
                    machine.OptionalText("address"),
                    machine.Tags("tags"),
                    machine.OptionalNumber("missing_ms")
                ))
                .ToImmutableSortedDictionary(machine => machine.Name, machine => machine, StringComparer.Ordinal)
        ));
}
