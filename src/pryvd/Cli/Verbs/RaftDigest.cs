using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class RaftDigest
{
    public static Verb Create(GlobalOptions globals)
    {
        var atLeast = new Option<long?>("--at-least")
        {
            Description = "Wait until this node has applied the given log index",
            HelpName = "INDEX",
        };
        atLeast.Validators.Add(result =>
        {
            if (result.Tokens.Count == 1 && !(long.TryParse(result.Tokens[0].Value, out var index) && index >= 0))
            {
                result.AddError("--at-least must be a log index of 0 or more.");
            }
        });
        var stale = Flags.Stale();
        return new Verb(
            "digest",
            "Print a hash of this node's state, which is the same on all nodes at the same log index",
            "pryvd raft digest",
            "pryvd raft digest --at-least 1200 -o json"
        )
        {
            atLeast,
            stale,
        }.WithAction(globals, async call =>
        {
            var request = new GetDigestRequest { AtLeast = call.Value(atLeast) ?? 0 };
            var reply = await call.Once(options => call.Daemon.Raft.GetDigestAsync(request, options));
            call.Output.Print(
                new JsonObject { ["index"] = reply.Index, ["digest"] = reply.Digest },
                $"{reply.Index} {reply.Digest}"
            );
        });
    }
}
