using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Compose;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class PsVerb
{
    /// <summary>Each request for the states of services makes the daemon call other nodes.</summary>
    private const int MaxConcurrentReads = 8;

    public static Verb Create(GlobalOptions globals)
    {
        var target = ComponentArguments.Target();
        target.Arity = ArgumentArity.ZeroOrOne;
        target.Description = "A project (shop), or one of its services (shop/db) [default: all]";
        var stale = Flags.Stale();
        var verb = new Verb("ps", "List the services with their state, nodes and URLs", "pryvd ps", "pryvd ps shop")
        {
            target,
            stale,
        };
        return verb.WithAction(globals, async call =>
        {
            var (name, mode) = (call.Optional(target!), call.Mode(stale));
            name = name is null ? null : await ServiceNameResolver.ResolveAsync(call, name);
            var (components, info, json) = name is null ? await ReadAllAsync(call, mode) : await ReadOneAsync(call, name, mode);
            var services = components.SelectMany(ServiceStatus.ListOf).ToList();
            if (services.Find(service => service.Name == name) is { } named)
            {
                services = [named];
            }

            json["services"] = JsonText.Array(services, service => service.ToJson());
            call.Output.Print(json, ServiceStatus.Table(services), "nothing runs here; 'pryvd up' deploys a compose project.");
            foreach (var note in call.Output.IsJson ? [] : components.Select(ComponentFormatter.UpdateNote).OfType<string>())
            {
                Report.Note(call.Terminal, note);
            }

            call.Output.Age(info);
        });
    }

    /// <returns>The JSON is that of 'component list'.</returns>
    private static async Task<(List<Component>, ReadInfo, JsonObject)> ReadAllAsync(Call call, ReadMode mode)
    {
        var list = await Pages.All(call, new ListComponentsRequest { Mode = mode });
        var components = new List<Component>();
        foreach (var some in list.Components.Chunk(MaxConcurrentReads))
        {
            components.AddRange(await Task.WhenAll(some.Select(WithPartsAsync)));
        }

        return (components, list.Info, ComponentList.ToJson(list));

        async Task<Component> WithPartsAsync(Component listed) =>
            !mode.Stale && listed.Instances.Any(instance => instance.Parts.Count > 0)
                ? (await ProjectReport.ReadAsync(call, listed.Name, withParts: true))?.Component ?? listed
                : listed;
    }

    /// <returns>The JSON is that of 'component show'.</returns>
    private static async Task<(List<Component>, ReadInfo, JsonObject)> ReadOneAsync(Call call, string name, ReadMode mode)
    {
        var reply = await ComponentShow.ReadAsync(call, name, mode);
        return (
            [reply.Component],
            reply.Info,
            call.Output.IsJson ? ComponentShow.ToJson(reply, await CurrentMetrics.Read(call)) : []
        );
    }
}
