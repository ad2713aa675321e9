using Pryv.V1;
using Pryvd.Store;

namespace Pryvd.Api;

internal sealed class NodeFeed() : Feed<NodeChange>(SubjectPrefix)
{
    private const string SubjectPrefix = "node/";

    protected override string PositionOf(NodeChange message) => message.Position;

    protected override IEnumerable<NodeChange> InitialItems(ReadView view)
    {
        var nodes = view.State.Nodes.Active.ToList();
        return nodes.Select(
            (node, number) =>
                new NodeChange
                {
                    Node = NodeMessages.ToProto(view.State, node),
                    Position = number == nodes.Count - 1 ? view.Now.ToString() : "",
                }
        );
    }

    protected override IEnumerable<NodeChange> Changes(ReadView view, IReadOnlyList<Model.Event> events) =>
        events.Select(item => Change(view, item)).OfType<NodeChange>();

    private static NodeChange? Change(ReadView view, Model.Event item)
    {
        var name = item.Subject[SubjectPrefix.Length..];
        return item.Kind is "node.dismissed" or "node.expired" ? Removed(view, name, item) : Changed(view, name, item);
    }

    /// <summary>
    /// Converts an event to a message about a changed node. Returns null if a later event supersedes the change. Also returns
    /// null for a node that was registered with 'node commission' but has not joined yet.
    /// </summary>
    private static NodeChange? Changed(ReadView view, string name, Model.Event item) =>
        item.Kind != "node.commissioned" && view.State.Nodes.FindActive(name) is { } node && node.Changed == item.Position.Index
            ? new NodeChange { Node = NodeMessages.ToProto(view.State, node), Position = item.Position.ToString() }
            : null;

    /// <summary>
    /// Builds the message for a removed node. The node is looked up by the log index of its removal, because another node may
    /// have taken its name since.
    /// </summary>
    private static NodeChange Removed(ReadView view, string name, Model.Event item)
    {
        var removed = view.State.Nodes.Removed.FirstOrDefault(node => node.Name == name && node.Changed == item.Position.Index);
        return new NodeChange
        {
            Node = removed is null
                ? new Node { Name = name, ChangedIndex = item.Position.Index.Value }
                : NodeMessages.ToProto(view.State, removed),
            Removed = true,
            Position = item.Position.ToString(),
        };
    }
}
