using System.Collections.Immutable;
using Pryv.Consensus;

namespace Pryvd.Model;

/// <summary>All nodes by id, and the active (not decommissioned) ones by name. A name belongs to one node at a time.</summary>
public sealed class NodeTable
{
    public static readonly NodeTable Empty = new();

    private ImmutableDictionary<NodeId, Node> ById { get; init; } = ImmutableDictionary<NodeId, Node>.Empty;

    private ImmutableSortedDictionary<string, NodeId> ByName { get; init; } =
        ImmutableSortedDictionary.Create<string, NodeId>(StringComparer.Ordinal);

    /// <summary>Number of active nodes.</summary>
    public int Count => ByName.Count;

    public int RemovedCount => ById.Count - ByName.Count;

    /// <summary>The nodes that are not decommissioned, sorted by name. Cached, because the leader scans them at each tick.</summary>
    public IEnumerable<Node> Active => field ??= ByName.Values.Select(id => ById[id]).ToArray();

    /// <summary>The decommissioned nodes that are still recorded, newest first.</summary>
    public IEnumerable<Node> Removed =>
        ById
            .Values.Where(node => node.IsRemoved)
            .OrderByDescending(node => node.Changed)
            .ThenBy(node => node.Id.Value, StringComparer.Ordinal);

    public Node? Find(NodeId id) => ById.GetValueOrDefault(id);

    /// <summary>Returns the node that currently has the name, or null.</summary>
    public Node? FindActive(string name) => ByName.TryGetValue(name, out var id) ? ById[id] : null;

    /// <summary>Finds a node by name or id. If only decommissioned nodes had the name, returns the newest of them.</summary>
    public Node? Find(string nameOrId) =>
        FindActive(nameOrId) ?? Find(new NodeId(nameOrId)) ?? Removed.FirstOrDefault(node => node.Name == nameOrId);

    public Node? FindMember(MemberId member) => member.IsNone ? null : Active.FirstOrDefault(node => node.Member == member);

    public NodeTable Put(Node node) =>
        new()
        {
            ById = ById.SetItem(node.Id, node),
            ByName = node.IsRemoved ? RemoveName(node) : ByName.SetItem(node.Name, node.Id),
        };

    public NodeTable Remove(Node node) => new() { ById = ById.Remove(node.Id), ByName = RemoveName(node) };

    private ImmutableSortedDictionary<string, NodeId> RemoveName(Node node) =>
        ByName.TryGetValue(node.Name, out var holder) && holder == node.Id ? ByName.Remove(node.Name) : ByName;
}
