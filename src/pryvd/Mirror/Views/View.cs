using System.Text;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Fuse;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Views;

/// <summary>Answers the kernel's requests for one point. After its first failure, it answers none.</summary>
/// <param name="number">The upper half of its node ids, and the name of its folder in the mount.</param>
internal sealed class View(uint number, PointReader reader) : IDisposable
{
    private const int SeekData = 3;

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, ViewNode> _byNode = [];
    private readonly Dictionary<ulong, ViewNode> _byInode = [];
    private uint _lastNode;
    private string? _failure;

    public uint Number => number;

    public static uint NumberOf(ulong node) => (uint)(node >> 32);

    /// <exception cref="IOException">A request has failed, or the point no longer exists.</exception>
    public void Check()
    {
        lock (_gate)
        {
            try
            {
                if (_failure is null)
                {
                    reader.Check();
                    return;
                }
            }
            catch (Exception failure) when (failure is IOException or InvalidDataException)
            {
                Fail(failure.Message);
            }

            throw new IOException(_failure);
        }
    }

    /// <param name="header">A lookup in the mount's root asks for the root of this view.</param>
    public Errno Handle(in InHeader header, ByteReader body, ByteWriter reply)
    {
        lock (_gate)
        {
            try
            {
                if (_failure is not null)
                {
                    return Errno.InputOutput;
                }

                if (NumberOf(header.Node) != number)
                {
                    WriteEntry(reader.Root, reply);
                    return Errno.None;
                }

                return _byNode.TryGetValue(header.Node, out var node) ? Answer(header.Opcode, node, body, reply) : Errno.Stale;
            }
            catch (Exception failure) when (failure is IOException or InvalidDataException)
            {
                // A backup saves the other files if the disk cannot read one.
                MirrorLog.Write($"A point of the history cannot be read: {failure.Message}.");
                if (failure is not PosixException { Error: Errno.InputOutput })
                {
                    Fail(failure.Message);
                }

                return Errno.InputOutput;
            }
        }
    }

    public void Forget(ulong id, ulong count)
    {
        lock (_gate)
        {
            if (_byNode.TryGetValue(id, out var node) && (node.Lookups -= Math.Min(count, node.Lookups)) == 0)
            {
                _byNode.Remove(id);
                _byInode.Remove(node.File.Inode);
            }
        }
    }

    public void Fail(string reason)
    {
        lock (_gate)
        {
            if (_failure is null)
            {
                _failure = reason;
                reader.Dispose();
            }
        }
    }

    public void Dispose() => Fail("the view was closed");

    private Errno Answer(Opcode opcode, ViewNode node, ByteReader body, ByteWriter reply)
    {
        switch (opcode)
        {
            case Opcode.Lookup:
                WriteEntry(reader.Lookup(node.File, body.ReadName()), reply);
                break;
            case Opcode.GetAttr:
                reply.WriteAttributes(reader.Stat(node.File));
                break;
            case Opcode.ReadLink:
                reply.WriteRaw(Encoding.Latin1.GetBytes(reader.ReadLink(node.File)));
                break;
            case Opcode.Read:
                var read = body.Read<TransferIn>();
                reply.Shorten(read.Size - reader.Read(node.File, reply.Extend(read.Size), read.Offset));
                break;
            case Opcode.ReadDir:
                WriteListing(node, body.Read<TransferIn>(), reply);
                break;
            case Opcode.Lseek:
                return Seek(node.File, body.Read<LseekIn>(), reply);
            case Opcode.GetXattr:
                var (maxBytes, name) = (body.Read<GetXattrIn>().Size, body.ReadName());
                return reply.WriteValue(maxBytes, reader.Attributes(node.File).Find(attribute => attribute.Name == name).Value);
            case Opcode.ListXattr:
                var names = reader.Attributes(node.File).SelectMany(attribute => Posix.Name(attribute.Name));
                return reply.WriteValue(body.Read<GetXattrIn>().Size, [.. names]);
            default:
                return Errno.NotImplemented;
        }

        return Errno.None;
    }

    private void WriteEntry(PointFile? file, ByteWriter reply)
    {
        if (file is null)
        {
            reply.WriteEntry(0, default);
            return;
        }

        var status = reader.Stat(file);
        if (!_byInode.TryGetValue(file.Inode, out var node))
        {
            node = new ViewNode(((ulong)number << 32) | ++_lastNode, file);
            _byNode[node.Id] = _byInode[file.Inode] = node;
        }

        node.Lookups++;
        reply.WriteEntry(node.Id, status);
    }

    private void WriteListing(ViewNode node, TransferIn request, ByteWriter reply)
    {
        var entries = node.Listing ??= reader.List(node.File);
        var end = reply.Length + request.Size;
        for (var next = (int)request.Offset; next < entries.Count; next++)
        {
            if (
                !reply.TryWriteFolderEntry(
                    entries[next].Inode,
                    next + 1,
                    type: 0,
                    Encoding.Latin1.GetBytes(entries[next].Name),
                    end
                )
            )
            {
                break;
            }
        }

        node.Listing = request.Offset < entries.Count ? entries : null;
    }

    private Errno Seek(PointFile file, LseekIn request, ByteWriter reply)
    {
        var size = reader.Stat(file).Size;
        if (request.Offset < 0 || request.Offset >= size)
        {
            return Errno.NoAddress;
        }

        var seeksData = request.Whence == SeekData;
        var found = seeksData ? reader.NextData(file, request.Offset) : reader.NextHole(file, request.Offset);
        reply.Write(Math.Min(found, size));
        return seeksData && found >= size ? Errno.NoAddress : Errno.None;
    }

    private sealed class ViewNode(ulong id, PointFile file)
    {
        public ulong Id => id;

        public PointFile File => file;

        public ulong Lookups { get; set; }

        /// <summary>The entries of a folder while it is being listed.</summary>
        public List<(string Name, ulong Inode, bool MayBeFolder)>? Listing { get; set; }
    }
}
