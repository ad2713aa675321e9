using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class TokenList
{
    public static Verb Create(GlobalOptions globals)
    {
        var stale = Flags.Stale();
        return new Verb("list", "List tokens and who used them; the secret values are never stored", "pryvd token list")
        {
            stale,
        }.WithAction(globals, async call =>
        {
            var request = new ListTokensRequest { Mode = call.Mode(stale) };
            var reply = await call.Read(options => call.Daemon.Tokens.ListTokensAsync(request, options));
            var table = new TextTable("ID", "STATE", "ROLE", "EXPIRES", "USED BY", "CREATED BY");
            foreach (var token in reply.Tokens)
            {
                table.Row(
                    token.Id,
                    token.State,
                    token.Role,
                    call.Output.Time(token.ExpiresMs),
                    token.Count > 1 ? $"{token.Uses} of {token.Count} nodes" : token.UsedBy,
                    Lines.ActorName(token.CreatedBy)
                );
            }

            var json = new JsonObject
            {
                ["tokens"] = JsonText.Array(reply.Tokens, ToJson),
                ["info"] = JsonViews.Info(reply.Info),
            };
            call.Output.Print(json, table, "there are no tokens.");
            call.Output.Age(reply.Info);
        });
    }

    private static JsonObject ToJson(TokenInfo token) =>
        new()
        {
            ["id"] = token.Id,
            ["state"] = token.State,
            ["role"] = token.Role,
            ["expires"] = Times.Rfc3339(token.ExpiresMs),
            ["used_by"] = JsonText.OrNull(token.UsedBy),
            ["created_by"] = JsonText.OrNull(token.CreatedBy),
            ["count"] = Math.Max(1, token.Count),
            ["uses"] = token.Count == 0 && token.UsedBy.Length > 0 ? 1 : token.Uses,
        };
}
