using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// Queues changes under the names that the standby has. During a catch-up, it has none below a pending folder, so changes there
/// are left to the comparison of that folder. The caller holds the lock of the node table.
/// </summary>
internal sealed class NameStream(NodeTable nodes, Outbox outbox)
{
    /// <summary>Only a catch-up leads to the code that uses this.</summary>
    private CatchUpPlan Plan => nodes.Plan!;

    /// <summary>Returns null if the standby has no name for the file.</summary>
    public string? PathOf(Node node)
    {
        if (nodes.Plan is null || node == nodes.Root)
        {
            return nodes.PathOf(node);
        }

        return node.Names.Select(name => PathOf(name.Parent, name.Name, node)).FirstOrDefault(path => path is not null);
    }

    /// <summary>Returns the standby's path for one name of a file, or null.</summary>
    public string? PathOf(Node parent, string name, Node? node)
    {
        if (nodes.Plan is not { } plan)
        {
            return TreePath.Join(nodes.PathOf(parent)!, name);
        }

        if (node is not null && plan.Parked.TryGetValue(node, out var temporary))
        {
            return temporary;
        }

        var names = new Stack<string>();
        for (; plan.FindPending(parent) is null; (parent, name) = parent.Names[0])
        {
            names.Push(name);

            // In the middle of an exchange, a parked folder has no name in the table.
            if (parent == nodes.Root || plan.Parked.ContainsKey(parent))
            {
                return TreePath.Join(plan.Parked.GetValueOrDefault(parent, ""), string.Join('/', names));
            }
        }

        return null;
    }

    /// <summary>Queues a change of a file under any of its names.</summary>
    public void Append(Node node, in Change change)
    {
        if (PathOf(node) is { } path)
        {
            outbox.Append(change with { Path = path });
        }
    }

    /// <summary>Called before the table gets the new name.</summary>
    public void Link(Node node, Node parent, string name)
    {
        node.HasLinks = true;
        nodes.Plan?.Keep(node);
        Add(node, PathOf(parent, name, node: null), PathOf(node));
    }

    /// <summary>Called before the table loses the name.</summary>
    public void Remove(Node node, Node parent, string name)
    {
        if (PathOf(parent, name, node) is not { } path)
        {
            return;
        }

        if (nodes.Plan?.FindPending(node)?.Counterpart is { } previous)
        {
            Discard(previous, path);
        }
        else
        {
            outbox.Append(new Change(ChangeKind.Remove, path));
        }

        nodes.Plan?.EndPending(node);
        nodes.Plan?.Parked.Remove(node);
    }

    /// <summary>Changes the names in the table too.</summary>
    /// <param name="other">The file that has the new name.</param>
    public void Rename(Node node, (Node Parent, string Name) from, Node? other, (Node Parent, string Name) to, bool exchanges)
    {
        var (path, newPath) = (PathOf(from.Parent, from.Name, node: null), PathOf(to.Parent, to.Name, node: null));
        var isPlain =
            path is not null && newPath is not null && (exchanges || other is null || nodes.Plan?.FindPending(other) is null);
        if (isPlain)
        {
            outbox.Append(new Change(exchanges ? ChangeKind.Exchange : ChangeKind.Rename, path!) { NewPath = newPath! });
        }
        else
        {
            TakeAway(node, from, isMoved: true);
            TakeAway(other, to, isMoved: exchanges);
        }

        nodes.Detach(from.Parent, from.Name);
        if (other is not null)
        {
            nodes.Detach(to.Parent, to.Name);
        }

        Put(node, to, isPlain ? null : newPath);
        if (exchanges)
        {
            Put(other!, from, isPlain ? null : path);
        }
    }

    /// <summary>Gives a file a name that the standby lacks. Its content follows, unless the standby has the file already.</summary>
    /// <param name="existing">Where the standby has the file, or null.</param>
    public void Add(Node node, string? path, string? existing)
    {
        if (path is null)
        {
            return;
        }

        if (existing is not null)
        {
            nodes.Plan?.Parked.Remove(node);
            outbox.Append(new Change(node.Kind.IsFolder ? ChangeKind.Rename : ChangeKind.Link, existing) { NewPath = path });
            return;
        }

        outbox.Append(Change.Create(path, node.Kind, Metadata.Placeholder));
        Plan.LinkedInodes.Remove(node);
        Plan.Add(new FileToCompare(node, Counterpart: null));
        if (node.HasLinks)
        {
            Plan.Keep(node);
            Plan.Filter?.RequireAllFolders();
        }
    }

    /// <summary>Frees a name of a file that the standby had before the catch-up.</summary>
    public void Discard(ListedFile file, string path)
    {
        if (file.Kind.IsFolder)
        {
            Plan.Surplus.Add(new SurplusFolder(MoveAside(path), file));
            return;
        }

        outbox.Append(new Change(ChangeKind.Remove, path));
        if (file.HasLinks)
        {
            Plan.Filter?.RequireAllFolders();
        }
    }

    private void TakeAway(Node? node, (Node Parent, string Name) from, bool isMoved)
    {
        if (node is null)
        {
            return;
        }

        if (!isMoved || !node.Kind.IsFolder)
        {
            Remove(node, from.Parent, from.Name);
        }
        else if (PathOf(from.Parent, from.Name, node: null) is { } path)
        {
            Plan.Parked[node] = MoveAside(path);
            Plan.Keep(node);
        }
    }

    private void Put(Node node, (Node Parent, string Name) to, string? missingPath)
    {
        var existing = missingPath is null ? null : Plan.Parked.GetValueOrDefault(node) ?? PathOf(node);
        nodes.Attach(to.Parent, to.Name, node);
        Add(node, missingPath, existing);
    }

    private string MoveAside(string path)
    {
        var temporary = Plan.NewTemporaryName();
        outbox.Append(new Change(ChangeKind.Rename, path) { NewPath = temporary });
        return temporary;
    }
}
