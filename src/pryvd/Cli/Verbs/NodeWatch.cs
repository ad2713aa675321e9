using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NodeWatch
{
    public static Verb Create(GlobalOptions globals)
    {
        var since = Since.Option(
            "Only changes since this time, or after this event position [default: the current nodes, then changes]"
        );
        return new Verb(
            "watch",
            "Print the nodes, then each change, until Ctrl-C (exit 130)",
            "pryvd node watch",
            "pryvd node watch -o json"
        )
        {
            since,
        }.WithAction(globals, async call =>
            await new Watch(call).FollowState(
                (position, options) => call.Daemon.Nodes.WatchNodes(new WatchNodesRequest { Since = position }, options),
                await Since.PositionAsync(call, call.Value(since)),
                (NodeChange change) => change.Position,
                change => Print(call, change)
            )
        );
    }

    private static void Print(Call call, NodeChange change)
    {
        var node = change.Node;
        var what = change.Removed ? "removed" : $"{Lines.State(node)}  {node.Role}  {node.Address}  {Lines.Tags(node.Tags)}";
        var json = new JsonObject
        {
            ["node"] = JsonViews.Node(node),
            ["removed"] = change.Removed,
            ["position"] = JsonText.OrNull(change.Position),
        };
        call.Output.Item(json, $"{node.Name}  {what}".TrimEnd());
    }
}
