using Pryvd.Mirror.Files;
using Pryvd.Mirror.Fuse;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Writes the standby's content over a range that the scrub after a restore has found damaged.</summary>
internal sealed class ScrubRepair(NodeTable nodes, Outbox outbox, FuseMount mount)
{
    private readonly NameOperations _names = new(nodes, outbox);

    public void Apply(RangeRepair repair)
    {
        var (node, referenced) = (nodes.Root, new Stack<Node>());
        try
        {
            foreach (var name in TreePath.Names(repair.Path))
            {
                if (!node.Kind.IsFolder || nodes.Lookup(node, name, references: 1, out _) is not { } entry)
                {
                    return;
                }

                referenced.Push(node = entry);
            }

            if (node.Kind.IsRegular && new ContentOperations(nodes, _names).TryRepair(node, repair))
            {
                // The kernel first writes back the changed pages, so no lock may be held here.
                mount.InvalidatePages(node.Number, repair.Offset, repair.Content.Length);
                MirrorLog.Write("A damaged range of a file was repaired from the standby.");
            }
        }
        finally
        {
            referenced.ToList().ForEach(entry => _names.Forget(entry, 1));
        }
    }
}
