using System.Buffers.Binary;
using Google.Protobuf;

namespace Benchmarks.Load.Wire;

/// <summary>
/// The encoded frames of a unary call (headers and one message). They are built once and reused with different stream ids, by one
/// connection at a time.
/// </summary>
internal sealed class UnaryRequest
{
    public const int PrefixBytes = 5;

    private const int StreamAt = 5;
    private readonly byte[] _frames;
    private readonly int _data;

    /// <param name="head">The header block from <see cref="RequestHead"/>.</param>
    public UnaryRequest(byte[] head, IMessage message)
    {
        var size = message.CalculateSize();
        _data = Frame.HeaderBytes + head.Length;
        _frames = new byte[_data + Frame.HeaderBytes + PrefixBytes + size];
        new Frame(FrameType.Headers, Frame.EndHeaders, 0, head.Length).Write(_frames);
        head.CopyTo(_frames.AsSpan(Frame.HeaderBytes));
        new Frame(FrameType.Data, Frame.EndStream, 0, PrefixBytes + size).Write(_frames.AsSpan(_data));
        var prefix = _frames.AsSpan(_data + Frame.HeaderBytes);
        BinaryPrimitives.WriteInt32BigEndian(prefix[1..], size);
        message.WriteTo(prefix[PrefixBytes..]);
    }

    /// <summary>Returns the bytes to send. They are valid until the next call.</summary>
    public ReadOnlySpan<byte> ForStream(int stream)
    {
        BinaryPrimitives.WriteInt32BigEndian(_frames.AsSpan(StreamAt), stream);
        BinaryPrimitives.WriteInt32BigEndian(_frames.AsSpan(_data + StreamAt), stream);
        return _frames;
    }
}
