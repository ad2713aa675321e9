using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Namespaces;

namespace Pryvd.Cli.Verbs;

internal static class ComponentClone
{
    public static Verb Create(GlobalOptions globals)
    {
        var original = ComponentArguments.Name();
        var name = new Argument<string>("NAME") { Description = "Name of the clone" };
        var at = PastTime.Option(
            "Use the newest snapshot or backup made before this time, such as '1 hour ago' [default: the current data]"
        );
        var (noIsolation, detach, yes) = (CloneFlow.NoIsolation(), JobStart.Detach(), Flags.Yes());
        var verb = new Verb(
            "clone",
            "Start a copy of a component with its data. The copy has no routes, schedule or backups, and cannot open "
                + "connections",
            "pryvd component clone shop shop-test",
            "pryvd component clone shop shop-before --at '2 hours ago'",
            "pryvd component clone shop/db db-before --at '10 minutes ago'"
        )
        {
            original,
            name,
            at,
            noIsolation,
            detach,
            yes,
        };
        return verb.WithAction(globals, async call =>
        {
            var component = (await TargetNames.WithoutServiceAsync(call, call.Value(original))).Split('/')[0];
            var request = new CreateCloneRequest
            {
                Component = component,
                Name = NamespaceName.Qualify(NamespaceName.OfComponent(component), call.Value(name)),
                NoIsolation = call.Value(noIsolation),
            };
            var flow = new CloneFlow(call, call.Value(yes));
            await flow.PlanAsync(request);
            if (call.Value(at) is { } time)
            {
                await AddSourcesAsync(call, request, time);
            }

            return await flow.StartAsync(request, call.Value(detach), $"clones {request.Component} as {request.Name}");
        });
    }

    private static async Task AddSourcesAsync(Call call, CreateCloneRequest request, string time)
    {
        var atMs = PastTime.Parse(time, call.Terminal.Clock.GetUtcNow(), call.Terminal.Zone).ToUnixTimeMilliseconds();
        var plan = await new RestoreFlow(call, new RestoreDataRequest { Target = request.Component, AtMs = atMs }).PlanAsync();
        foreach (var copy in plan.Copies)
        {
            Report.Note(call.Terminal, $"using {new CopyListing(call).Describe(copy)}.");
            request.Sources.Add(new CloneSource { Id = copy.Id, NodeId = copy.NodeId });
        }
    }
}
