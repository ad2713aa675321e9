using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Store;

/// <summary>Loads the in-memory state from disk.</summary>
internal static class StateLoader
{
    public static ClusterState Load(Database database, StoreProgress progress)
    {
        var vars = LoadVars(database);
        var empty = ClusterState.Empty with
        {
            Vars = vars,
            Settings = Settings.From(vars),
            TimeMs = progress.TimeMs,
            EventsPrunedTo = progress.EventsPrunedTo,
        };
        var state = Tables.All.Aggregate(empty, (state, table) => table.Load(state, Rows(database, table)));
        return state with { Running = state.Running with { Assignments = LoadAssignments(database, state.Running) } };
    }

    /// <summary>
    /// Loads the variables table. Rows are parsed directly from UTF-8 for speed, because variables are the bulk of a large state.
    /// </summary>
    private static VarTable LoadVars(Database database)
    {
        var reader = new VarRowReader();
        var items = new List<ExtraVar>();
        using var rows = Select(database, Tables.Vars);
        while (rows.Step())
        {
            items.Add(reader.Read(rows.Utf8(0), rows.Utf8(1)));
        }

        return VarTable.From(items);
    }

    private static AssignmentTable LoadAssignments(Database database, ComponentTables running)
    {
        var olderSpecs = Rows(database, Tables.Specs)
            .ToDictionary(row => row.Key, row => SpecJson.Read(row.Value), StringComparer.Ordinal);
        return Rows(database, Tables.Assignments)
            .Aggregate(AssignmentTable.Empty, (all, row) => all.Put(AssignmentRow.Read(row.Key, row.Value, SpecOf)));

        ComponentSpec SpecOf(string component, long version) =>
            running.Components.GetValueOrDefault(component) is { } current && current.Version == version
                ? current.Spec
                : olderSpecs.GetValueOrDefault(SpecRow.Key(component, version))
                    ?? throw new FormatException($"the definition of version {version} of {component} is missing");
    }

    private static IEnumerable<KeyValuePair<string, string>> Rows(Database database, Table table)
    {
        using var rows = Select(database, table);
        while (rows.Step())
        {
            yield return KeyValuePair.Create(rows.Text(0), rows.Text(1));
        }
    }

    private static Statement Select(Database database, Table table) =>
        database.PrepareOnce($"SELECT key, value FROM {table.Name} ORDER BY key");
}
