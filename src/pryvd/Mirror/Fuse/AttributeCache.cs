using Pryvd.Mirror.Sender;

namespace Pryvd.Mirror.Fuse;

/// <summary>
/// Keeps the kernel's cached attributes current. After most changes the kernel only marks them as old. If it then takes in an answer
/// that was given before the change, it keeps that one. A notification makes it discard such answers.
/// </summary>
internal static class AttributeCache
{
    private const uint NoReader = 0;
    private const uint SeveralReaders = uint.MaxValue;

    /// <summary>Must be called before the attributes are read from the disk.</summary>
    /// <param name="thread">0 for a thread of another pid namespace.</param>
    public static void AddReader(Node node, uint thread)
    {
        var earlier = Interlocked.CompareExchange(ref node.AttributeReader, thread, NoReader);
        if (thread == 0 || (earlier != NoReader && earlier != thread))
        {
            Volatile.Write(ref node.AttributeReader, SeveralReaders);
        }
    }

    /// <summary>
    /// A notification also drops the cached ACLs, which costs another request. It is left out if only the changing thread has asked,
    /// because that thread has its answers already.
    /// </summary>
    public static void AfterChange(FuseMount mount, Node node, uint thread)
    {
        var reader = Interlocked.Exchange(ref node.AttributeReader, NoReader);
        if (reader != NoReader && reader != thread)
        {
            mount.InvalidateAttributes(node.Number);
        }
    }
}
