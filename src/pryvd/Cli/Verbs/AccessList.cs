using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class AccessList
{
    public static Verb Create(GlobalOptions globals)
    {
        var stale = Flags.Stale();
        return new Verb("list", "List the credentials with their roles and expiry", "pryvd access list") { stale }.WithAction(
            globals,
            async call =>
            {
                var request = new ListGrantsRequest { Mode = call.Mode(stale) };
                var reply = await call.Read(options => call.Daemon.Grants.ListGrantsAsync(request, options));
                var table = new TextTable("NAME", "ROLE", "SCOPE", "STATE", "EXPIRES", "GRANTED BY");
                foreach (var grant in reply.Grants)
                {
                    table.Row(
                        grant.Name,
                        grant.Role,
                        ScopeOf(grant),
                        grant.State,
                        call.Output.Time(grant.ExpiresMs),
                        Lines.ActorName(grant.CreatedBy)
                    );
                }

                var json = new JsonObject
                {
                    ["grants"] = JsonText.Array(reply.Grants, ToJson),
                    ["info"] = JsonViews.Info(reply.Info),
                };
                call.Output.Print(json, table, "there are no credentials; 'pryvd access grant' creates one.");
                call.Output.Age(reply.Info);
            }
        );
    }

    public static string ScopeOf(GrantInfo grant) =>
        grant switch
        {
            { Namespace: "" } => "cluster",
            { Projects.Count: 0 } => $"namespace {grant.Namespace}",
            _ => $"project {string.Join(", ", grant.Projects)} in {grant.Namespace}",
        };

    public static JsonObject ToJson(GrantInfo grant) =>
        new()
        {
            ["name"] = grant.Name,
            ["role"] = grant.Role,
            ["namespace"] = JsonText.OrNull(grant.Namespace),
            ["projects"] = JsonText.Array(grant.Projects, name => (JsonNode)name),
            ["state"] = grant.State,
            ["expires"] = Times.Rfc3339(grant.ExpiresMs),
            ["created_by"] = grant.CreatedBy,
        };
}
