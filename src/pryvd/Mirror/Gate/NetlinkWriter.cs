using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Gate;

/// <summary>Builds requests to netfilter, which the kernel carries out before the call that sends them returns.</summary>
internal sealed unsafe class NetlinkWriter
{
    public const int Acknowledge = 0x4;
    public const int ErrorMessage = 2;
    public const int DoNotWait = 0x40;

    private const int Request = 0x1;
    private const int Nested = 0x8000;

    private readonly ByteWriter _bytes = new();

    /// <summary>Opens a socket for the network namespace of the calling thread.</summary>
    public static Descriptor OpenSocket()
    {
        const int netlink = 16;
        const int raw = 3;
        const int netfilter = 12;
        return new Descriptor((int)Posix.Check(Posix.socket(netlink, raw | Posix.CloseOnExec, netfilter), "socket"));
    }

    public NetlinkWriter Message(int type, int flags, byte family, ushort resource, Action? writeAttributes = null)
    {
        var start = _bytes.Length;
        _bytes.Write(0).Write((ushort)type).Write((ushort)(Request | flags)).Write(0L);
        _bytes.Write<ushort>(family).Write(BinaryPrimitives.ReverseEndianness(resource));
        writeAttributes?.Invoke();
        MemoryMarshal.Write(_bytes.Written[start..], _bytes.Length - start);
        return this;
    }

    public NetlinkWriter Bytes(int type, ReadOnlySpan<byte> value)
    {
        _bytes.Write((ushort)(sizeof(int) + value.Length)).Write((ushort)type).WriteRaw(value).Extend(-value.Length & 3).Clear();
        return this;
    }

    public NetlinkWriter Numbers(int type, params ReadOnlySpan<uint> values)
    {
        Span<uint> bigEndian = stackalloc uint[values.Length];
        BinaryPrimitives.ReverseEndianness(values, bigEndian);
        return Bytes(type, MemoryMarshal.AsBytes(bigEndian));
    }

    public NetlinkWriter Text(int type, string value) => Bytes(type, Posix.Text(value));

    public NetlinkWriter Nest(int type, Action writeAttributes)
    {
        var start = _bytes.Length;
        _bytes.Write<ushort>(0).Write((ushort)(type | Nested));
        writeAttributes();
        MemoryMarshal.Write(_bytes.Written[start..], (ushort)(_bytes.Length - start));
        return this;
    }

    public bool TrySend(Descriptor socket)
    {
        fixed (byte* start = _bytes.Written)
        {
            return Posix.write(socket.Number, start, _bytes.Length) == _bytes.Length;
        }
    }

    /// <summary>Sends the requests on a socket that receives nothing else, and throws the first error among the replies.</summary>
    public void Run(Descriptor socket, string purpose)
    {
        const int replyWords = 5;
        var error = TrySend(socket) ? Errno.None : Posix.LastError;
        var reply = stackalloc int[replyWords];
        while (Posix.recv(socket.Number, (byte*)reply, replyWords * sizeof(int), DoNotWait) > 0)
        {
            error = error == Errno.None && (ushort)reply[1] == ErrorMessage ? (Errno)(-reply[4]) : error;
        }

        if (error != Errno.None)
        {
            throw new PosixException(error, purpose);
        }
    }
}
