using System.Buffers.Binary;
using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;

namespace Pryvd.Peers.Links;

/// <summary>
/// Defines the wire format of a stream that has its own connection: each chunk is preceded by its length and kind. Data is sent
/// as raw bytes, because gRPC messages cost several times as much CPU.
/// </summary>
internal static class ChunkFraming
{
    public const int HeaderBytes = 5;

    /// <summary>Maximum chunk size in bytes. Longer chunks are rejected.</summary>
    public const int MaxChunkBytes = 1 << 20;

    public enum Kind : byte
    {
        Data,

        /// <summary>The chunk holds a <see cref="StreamPiece"/> message without data.</summary>
        Message,

        /// <summary>Marks the end of the data that this side sends.</summary>
        End,

        /// <summary>A <see cref="LinkAnswer"/> with the reason why the stream was rejected.</summary>
        Rejection,
    }
}

/// <summary>Reads chunks. A chunk's data is valid until the next one is read.</summary>
internal sealed class ChunkReader(Func<CancellationToken, Task<Stream>> from) : IAsyncStreamReader<StreamPiece>
{
    private byte[] _buffer = new byte[ChunkFraming.HeaderBytes];
    private bool _isEnded;

    public StreamPiece Current { get; private set; } = new();

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        var stream = await from(cancellationToken);
        if (
            _isEnded
            || await stream.ReadAtLeastAsync(
                _buffer.AsMemory(0, ChunkFraming.HeaderBytes),
                ChunkFraming.HeaderBytes,
                throwOnEndOfStream: false,
                cancellationToken
            ) < ChunkFraming.HeaderBytes
        )
        {
            return _isEnded ? false : throw new RpcException(new Status(StatusCode.Unavailable, "the connection was lost"));
        }

        var (length, kind) = (
            BinaryPrimitives.ReadInt32LittleEndian(_buffer),
            (ChunkFraming.Kind)_buffer[ChunkFraming.HeaderBytes - 1]
        );
        if (length is < 0 or > ChunkFraming.MaxChunkBytes)
        {
            throw new RpcException(new Status(StatusCode.Internal, $"invalid stream chunk length: {length} bytes"));
        }

        _buffer = _buffer.Length < length ? new byte[length] : _buffer;
        await stream.ReadExactlyAsync(_buffer.AsMemory(0, length), cancellationToken);
        return Decode(kind, _buffer.AsMemory(0, length));
    }

    private bool Decode(ChunkFraming.Kind kind, Memory<byte> content)
    {
        if (kind == ChunkFraming.Kind.Rejection)
        {
            var answer = LinkAnswer.Parser.ParseFrom(content.Span);
            throw new RpcException(new Status((StatusCode)answer.Status, answer.Message));
        }

        _isEnded = kind == ChunkFraming.Kind.End;
        if (kind == ChunkFraming.Kind.Data)
        {
            Current = new StreamPiece { Data = UnsafeByteOperations.UnsafeWrap(content) };
        }
        else if (!_isEnded)
        {
            Current = StreamPiece.Parser.ParseFrom(content.Span);
        }

        return !_isEnded;
    }
}

/// <summary>Writes chunks, on either the client or the server side.</summary>
internal sealed class ChunkWriter(Func<CancellationToken, Task<Stream>> to)
    : IClientStreamWriter<StreamPiece>,
        IServerStreamWriter<StreamPiece>
{
    private byte[] _frame = [];

    /// <summary>True while a chunk is being written, and for good after a write has failed or was cancelled.</summary>
    private bool _isInsideChunk;

    public WriteOptions? WriteOptions { get; set; }

    public Task WriteAsync(StreamPiece message) => WriteAsync(message, CancellationToken.None);

    public Task WriteAsync(StreamPiece message, CancellationToken cancellationToken) =>
        message is { Opening: null, End: null, Input: null, Output: null }
            ? SendAsync(ChunkFraming.Kind.Data, message.Data.Memory, cancellationToken)
            : SendAsync(ChunkFraming.Kind.Message, message.ToByteArray(), cancellationToken);

    public Task CompleteAsync() => SendAsync(ChunkFraming.Kind.End, ReadOnlyMemory<byte>.Empty, CancellationToken.None);

    public Task RejectAsync(RpcException rejection) =>
        SendAsync(
            ChunkFraming.Kind.Rejection,
            new LinkAnswer { Status = (int)rejection.StatusCode, Message = rejection.Status.Detail }.ToByteArray(),
            CancellationToken.None
        );

    /// <summary>Sends the header and the content in one write.</summary>
    private async Task SendAsync(ChunkFraming.Kind kind, ReadOnlyMemory<byte> content, CancellationToken cancel)
    {
        var stream = await to(cancel);
        cancel.ThrowIfCancellationRequested();

        // The reader would take anything that follows an incomplete chunk for the rest of that chunk.
        if (Interlocked.Exchange(ref _isInsideChunk, true))
        {
            throw new IOException("The previous chunk of the stream was not sent completely.");
        }

        var length = ChunkFraming.HeaderBytes + content.Length;
        _frame = _frame.Length < length ? new byte[length] : _frame;
        BinaryPrimitives.WriteInt32LittleEndian(_frame, content.Length);
        _frame[ChunkFraming.HeaderBytes - 1] = (byte)kind;
        content.CopyTo(_frame.AsMemory(ChunkFraming.HeaderBytes));
        await stream.WriteAsync(_frame.AsMemory(0, length), cancel);
        await stream.FlushAsync(cancel);
        _isInsideChunk = false;
    }
}
