using System.Text.Json.Nodes;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;
using Pryvd.Specs;

namespace Pryvd.Cli.Verbs;

internal static class ComponentDiff
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        var from = Versions.Option("--from", "The older version [default: the version that a rollback would restore]");
        var to = Versions.Option("--to", "The newer version [default: the current one]");
        var stale = Flags.Stale();
        return new Verb(
            "diff",
            "Show what differs between two versions of a component",
            "pryvd component diff core",
            "pryvd component diff core --from 3 --to 5"
        )
        {
            name,
            from,
            to,
            stale,
        }.WithAction(globals, async call =>
        {
            var component = call.Value(name);
            var history = await Versions.Read(call, component, call.Mode(stale));
            var newer = Versions.Find(
                history,
                component,
                call.Value(to) ?? history.Versions.Select(item => item.Version).FirstOrDefault()
            );
            var older = Versions.Find(
                history,
                component,
                call.Value(from) ?? (history.RollbackTo == 0 ? newer.Version : history.RollbackTo)
            );
            var diff = SpecDiff.FromJson(older.SpecJson, SpecJson.Read(newer.SpecJson));
            var fields = Messages(diff.Fields);
            call.Output.Print(
                new JsonObject
                {
                    ["name"] = component,
                    ["from"] = older.Version,
                    ["to"] = newer.Version,
                    ["fields"] = ComponentJson.Fields(fields),
                },
                [
                    .. FieldChangeText
                        .Lines(diff.DisplayFields.Count > 0 ? Messages(diff.DisplayFields) : fields)
                        .Prepend(
                            $"component {component}, version {older.Version} -> {newer.Version}{(fields.Count == 0 ? ": no difference" : "")}"
                        )
                        .Select(Visible.InFile),
                ]
            );
            call.Output.Age(history.Info);
        });
    }

    private static List<Pryv.V1.FieldDiff> Messages(IEnumerable<FieldChange> fields) =>
        [
            .. fields.Select(field => new Pryv.V1.FieldDiff
            {
                Path = field.Path,
                Old = field.Old,
                New = field.New,
            }),
        ];
}
