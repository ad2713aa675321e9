using System.Buffers.Binary;
using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;

namespace Pryvd.Peers.Links;

/// <summary>
/// The framing of a stream on its own connection: each chunk is preceded by its length and kind. Data is sent raw, because gRPC
/// messages cost several times as much CPU.
/// </summary>
internal static class PieceLink
{
    public const int HeaderBytes = 5;

    /// <summary>Longer chunks are rejected.</summary>
    public const int MostBytes = 1 << 20;

    public enum Kind : byte
    {
        Data,

        /// <summary>A <see cref="StreamPiece"/> without data.</summary>
        Message,

        /// <summary>Ends the stream in this direction.</summary>
        End,

        /// <summary>A <see cref="LinkAnswer"/> with the reason why the stream was rejected.</summary>
        Refusal,
    }

    /// <summary>Combines header and content, so that they are sent in one write.</summary>
    public static byte[] FrameOf(Kind kind, ReadOnlySpan<byte> content)
    {
        var frame = new byte[HeaderBytes + content.Length];
        BinaryPrimitives.WriteInt32LittleEndian(frame, content.Length);
        frame[HeaderBytes - 1] = (byte)kind;
        content.CopyTo(frame.AsSpan(HeaderBytes));
        return frame;
    }
}

/// <summary>Reads chunks. A chunk's data is valid until the next one is read.</summary>
internal sealed class PieceReader(Func<CancellationToken, Task<Stream>> from) : IAsyncStreamReader<StreamPiece>
{
    private byte[] _buffer = new byte[PieceLink.HeaderBytes];
    private bool _isOver;

    public StreamPiece Current { get; private set; } = new();

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        var stream = await from(cancellationToken);
        if (_isOver || await stream.ReadAtLeastAsync(_buffer.AsMemory(0, PieceLink.HeaderBytes), PieceLink.HeaderBytes, throwOnEndOfStream: false, cancellationToken) < PieceLink.HeaderBytes)
        {
            return _isOver ? false : throw new RpcException(new Status(StatusCode.Unavailable, "the connection was lost"));
        }

        var (length, kind) = (BinaryPrimitives.ReadInt32LittleEndian(_buffer), (PieceLink.Kind)_buffer[PieceLink.HeaderBytes - 1]);
        if (length is < 0 or > PieceLink.MostBytes)
        {
            throw new RpcException(new Status(StatusCode.Internal, $"invalid stream chunk length: {length} bytes"));
        }

        _buffer = _buffer.Length < length ? new byte[length] : _buffer;
        await stream.ReadExactlyAsync(_buffer.AsMemory(0, length), cancellationToken);
        return Take(kind, _buffer.AsMemory(0, length));
    }

    private bool Take(PieceLink.Kind kind, Memory<byte> content)
    {
        if (kind == PieceLink.Kind.Refusal)
        {
            var answer = LinkAnswer.Parser.ParseFrom(content.Span);
            throw new RpcException(new Status((StatusCode)answer.Status, answer.Message));
        }

        _isOver = kind == PieceLink.Kind.End;
        if (kind == PieceLink.Kind.Data)
        {
            Current = new StreamPiece { Data = UnsafeByteOperations.UnsafeWrap(content) };
        }
        else if (!_isOver)
        {
            Current = StreamPiece.Parser.ParseFrom(content.Span);
        }

        return !_isOver;
    }
}

/// <summary>Writes chunks, on either the client or the server side.</summary>
internal sealed class PieceWriter(Func<CancellationToken, Task<Stream>> to) : IClientStreamWriter<StreamPiece>, IServerStreamWriter<StreamPiece>
{
    public WriteOptions? WriteOptions { get; set; }

    public Task WriteAsync(StreamPiece message) => WriteAsync(message, CancellationToken.None);

    public Task WriteAsync(StreamPiece message, CancellationToken cancellationToken) => SendAsync(
        message is { Opening: null, End: null, Input: null, Output: null } ? PieceLink.FrameOf(PieceLink.Kind.Data, message.Data.Span) : PieceLink.FrameOf(PieceLink.Kind.Message, message.ToByteArray()), cancellationToken);

    public Task CompleteAsync() => SendAsync(PieceLink.FrameOf(PieceLink.Kind.End, []), CancellationToken.None);

    public Task RefuseAsync(RpcException refusal) =>
        SendAsync(PieceLink.FrameOf(PieceLink.Kind.Refusal, new LinkAnswer { Status = (int)refusal.StatusCode, Message = refusal.Status.Detail }.ToByteArray()), CancellationToken.None);

    private async Task SendAsync(byte[] frame, CancellationToken cancel)
    {
        var stream = await to(cancel);
        await stream.WriteAsync(frame, cancel);
        await stream.FlushAsync(cancel);
    }
}
