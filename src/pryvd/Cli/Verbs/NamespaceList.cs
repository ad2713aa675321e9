using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NamespaceList
{
    public static Verb Create(GlobalOptions globals)
    {
        var stale = Flags.Stale();
        return new Verb("list", "List the namespaces", "pryvd namespace list") { stale }.WithAction(globals, async call =>
        {
            var reply = await ReadAsync(call, call.Mode(stale));
            var table = new TextTable("NAMESPACE", "STATE", "COMPONENTS", "DOMAIN", "MEMORY", "EXPIRES");
            foreach (var space in reply.Namespaces)
            {
                var expires = space.ExpiresMs > 0 ? call.Output.Time(space.ExpiresMs) : "";
                table.Row(space.Name, StateOf(space), $"{space.Components.Count}", space.Domain, MemoryOf(space), expires);
            }

            var json = new JsonObject
            {
                ["namespaces"] = JsonText.Array(reply.Namespaces, ToJson),
                ["info"] = JsonViews.Info(reply.Info),
            };
            call.Output.Print(json, table, "there are no namespaces.");
            call.Output.Age(reply.Info);
        });
    }

    public static Task<ListNamespacesReply> ReadAsync(Call call, ReadMode mode) =>
        call.Read(options => call.Daemon.Namespaces.ListNamespacesAsync(new ListNamespacesRequest { Mode = mode }, options));

    public static NamespaceInfo Find(ListNamespacesReply reply, string name) =>
        reply.Namespaces.FirstOrDefault(space => space.Name == name)
        ?? throw new CliException(ExitCode.NotFound, $"There is no namespace '{name}'.", "see 'pryvd namespace list'");

    public static string StateOf(NamespaceInfo space) =>
        space switch
        {
            { Deleted: true } => "deleted",
            { Unconfined: true } => "unconfined",
            _ => "confined",
        };

    public static string MemoryOf(NamespaceInfo space) =>
        space.MemoryLimitMb > 0 ? $"{space.MemoryUsedMb} of {space.MemoryLimitMb} MiB" : "";

    public static JsonObject ToJson(NamespaceInfo space) =>
        new()
        {
            ["name"] = space.Name,
            ["state"] = StateOf(space),
            ["domain"] = JsonText.OrNull(space.Domain),
            ["memory_limit_mb"] = space.MemoryLimitMb > 0 ? space.MemoryLimitMb : null,
            ["memory_used_mb"] = space.MemoryLimitMb > 0 ? space.MemoryUsedMb : null,
            ["expires"] = space.ExpiresMs > 0 ? Times.Rfc3339(space.ExpiresMs) : null,
            ["components"] = JsonText.Array(space.Components, name => (JsonNode)name),
            ["deleted_components"] = JsonText.Array(space.DeletedComponents, name => (JsonNode)name),
            ["variables"] = JsonText.Array(space.Variables, key => (JsonNode)key),
        };
}
