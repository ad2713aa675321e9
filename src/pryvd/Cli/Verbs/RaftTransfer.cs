using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class RaftTransfer
{
    public static Verb Create(GlobalOptions globals)
    {
        var node = new Argument<string?>("NODE")
        {
            Description = "The voter that takes over [default: the most up to date one]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return new Verb("transfer", "Hand leadership to another voter", "pryvd raft transfer", "pryvd raft transfer n2")
        {
            node,
        }.WithAction(globals, async call =>
        {
            var request = new TransferRequest { Node = call.Optional(node) ?? "" };
            var reply = await call.Once(options => call.Daemon.Raft.TransferAsync(request, options));
            call.Output.Print(
                new JsonObject { ["leader"] = reply.Leader },
                $"{Visible.Sanitize(reply.Leader)} is now the leader."
            );
        });
    }
}
