using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentList
{
    private const int MaxDeletedShown = 10;

    public static Verb Create(GlobalOptions globals)
    {
        var stale = Flags.Stale();
        return new Verb(
            "list",
            "List the components with their state, their restarts in the last day, and the age of the copies of their data",
            "pryvd component list",
            "pryvd component list --stale -o json"
        )
        {
            stale,
        }.WithAction(globals, async call =>
        {
            var reply = await Pages.All(call, new ListComponentsRequest { Mode = call.Mode(stale) });
            var table = new TextTable("NAME", "STATE", "HEALTHY", "VERSION", "NODES", "SINCE", "RESTARTS", "DATA");
            foreach (var component in reply.Components)
            {
                var since = component.Instances.Select(ComponentFormatter.SinceMs).DefaultIfEmpty().Max();
                table.Row(
                    component.Name,
                    ComponentFormatter.StateWithUpdate(component),
                    ComponentFormatter.Healthy(component),
                    $"{component.Version}",
                    ComponentFormatter.Nodes(component),
                    since == 0 ? "" : call.Output.Time(since),
                    ComponentFormatter.Restarts(component.Instances, call.Terminal.Clock.GetUtcNow()),
                    DataSafetyText.Summary(component.Safety, call.Terminal.Clock.GetUtcNow())
                );
            }

            call.Output.Print(() => ToJson(reply), table, "there are no components; 'pryvd component apply FILE' creates one.");
            if (!call.Output.IsJson)
            {
                reply
                    .Deleted.Take(MaxDeletedShown)
                    .ToList()
                    .ForEach(deleted => Report.Note(call.Terminal, ComponentFormatter.Deleted(call.Output, deleted)));
                reply
                    .Components.Select(ComponentFormatter.UpdateNote)
                    .OfType<string>()
                    .ToList()
                    .ForEach(note => Report.Note(call.Terminal, note));
                foreach (var problem in ComponentFormatter.Problems(reply.Components))
                {
                    Report.Note(call.Terminal, problem);
                }
            }

            call.Output.Age(reply.Info);
        });
    }

    public static JsonObject ToJson(ListComponentsReply reply) =>
        new()
        {
            ["components"] = JsonText.Array(reply.Components, ComponentJson.Component),
            ["info"] = JsonViews.Info(reply.Info),
            ["deleted"] = JsonText.Array(reply.Deleted, ComponentJson.Deleted),
        };
}
