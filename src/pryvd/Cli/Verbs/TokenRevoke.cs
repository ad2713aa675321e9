using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class TokenRevoke
{
    public static Verb Create(GlobalOptions globals)
    {
        var id = new Argument<string>("ID") { Description = "The token's id, as 'token list' shows it" };
        return new Verb("revoke", "Revoke a token so that it can no longer be used", "pryvd token revoke 4k2m9x7q1z")
        {
            id,
        }.WithAction(globals, async call =>
        {
            var reply = await call.Write(
                (request, options) =>
                    call.Daemon.Tokens.RevokeTokenAsync(
                        new RevokeTokenRequest { RequestId = request, Id = call.Value(id) },
                        options
                    )
            );
            call.Output.Print(JsonViews.Write(reply), $"The token {Visible.Sanitize(call.Value(id))} is revoked.");
        });
    }
}
