using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class RaftPeers
{
    public static Verb Create(GlobalOptions globals)
    {
        var stale = Flags.Stale();
        return new Verb("peers", "List the members of the Raft group, as this node sees them", "pryvd raft peers -o json")
        {
            stale,
        }.WithAction(globals, async call =>
        {
            var reply = await call.Once(options => call.Daemon.Raft.ListPeersAsync(new ListPeersRequest(), options));
            var table = new TextTable("NAME", "MEMBER", "ROLE", "LEADER", "ADDRESS", "ON DISK");
            foreach (var peer in reply.Members)
            {
                table.Row(
                    peer.Name,
                    peer.Member_,
                    peer.Role,
                    peer.Leader ? "yes" : "",
                    peer.Address,
                    peer.MatchIndex < 0 ? "?" : $"{peer.MatchIndex}"
                );
            }

            call.Output.Print(ToJson(reply), table, "this node knows of no members.");
        });
    }

    private static JsonObject ToJson(ListPeersReply reply) =>
        new()
        {
            ["members"] = JsonText.Array(reply.Members, JsonViews.Member),
            ["configuration_index"] = reply.ConfigurationIndex,
            ["joint"] = reply.Joint,
        };
}
