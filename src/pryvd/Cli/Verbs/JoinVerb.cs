using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class JoinVerb
{
    private const string TokenVariable = "PRYVD_TOKEN";

    public static Verb Create(GlobalOptions globals)
    {
        var peers = new Argument<string[]>("PEER")
        {
            Description = "HOST[:PORT] of a member; several may be given",
            Arity = ArgumentArity.OneOrMore,
        };
        var tokenFile = new Option<string>("--token-file")
        {
            Description =
                "File with the token, or - for standard input; otherwise PRYVD_TOKEN. Tokens are not accepted as arguments, which other users can see",
            HelpName = "FILE",
        };
        var group = Flags.Group();
        var vars = Flags.Vars();
        return new Verb(
            "join",
            "Make this node a member of an existing cluster",
            "pryvd join 10.0.0.1 --token-file token",
            "pryvd join n1:7411 n2:7411 --token-file - --group eu --var rack=r2 < token"
        )
        {
            peers,
            tokenFile,
            group,
            vars,
        }.WithAction(globals, async call =>
        {
            var request = new JoinRequest { Group = call.Value(group) ?? "" };
            request.Peers.Add(call.Value(peers));
            request.Token = await Token(call, call.Value(tokenFile));
            request.Vars.Add(new Dictionary<string, string>(await VarText.ReadMap(call.Value(vars), call.Terminal, call.Stop)));
            using var stream = call.Daemon.Cluster.Join(request, call.StreamOptions(call.Timeout));
            await ProgressLines.Show(
                call,
                stream,
                "the join",
                "run the same command again: the token remains valid for this node"
            );
        });
    }

    private static async Task<string> Token(Call call, string? file)
    {
        if (file is not null)
        {
            return await BoundedText.Secret(file, "token", call.Terminal, call.Stop);
        }

        return call.Terminal.Environment(TokenVariable)?.Trim() is { Length: > 0 } token
            ? token
            : throw CliException.Usage(
                "A join needs a token, and none was given.",
                $"create one with 'pryvd token create' on a member, and pass it with --token-file FILE, --token-file - or {TokenVariable}"
            );
    }
}
