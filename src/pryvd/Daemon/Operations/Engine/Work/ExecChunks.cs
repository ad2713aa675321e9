using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;

namespace Pryvd.Operations.Work;

/// <summary>Converts the input and output of an exec session to and from chunks of a stream between nodes.</summary>
internal static class ExecChunks
{
    /// <summary>The stream name that a caller sends in its first message to request an exec session.</summary>
    public const string Name = "program";

    private const int MaxChunkBytes = 256 << 10;

    /// <summary>Splits input into chunks that are small enough for a peer connection.</summary>
    public static IEnumerable<StreamPiece> Split(ProgramInput input)
    {
        if (input.WhatCase != ProgramInput.WhatOneofCase.Data)
        {
            yield return new StreamPiece { Input = input };
            yield break;
        }

        for (var offset = 0; offset < input.Data.Length; offset += MaxChunkBytes)
        {
            yield return new StreamPiece
            {
                Data = UnsafeByteOperations.UnsafeWrap(
                    input.Data.Memory[offset..Math.Min(input.Data.Length, offset + MaxChunkBytes)]
                ),
            };
        }
    }

    public static ProgramOutput OutputOf(StreamPiece chunk) => chunk.Output ?? new ProgramOutput { Data = chunk.Data };

    /// <summary>Converts the data received from another node into input for a <c>pryvd exec</c> command on this node.</summary>
    public sealed class Input(IAsyncStreamReader<StreamPiece> from) : IAsyncStreamReader<ProgramInput>
    {
        public ProgramInput Current => from.Current.Input ?? new ProgramInput { Data = from.Current.Data };

        public Task<bool> MoveNext(CancellationToken cancellationToken) => from.MoveNext(cancellationToken);
    }

    /// <summary>Adapts the output of an exec session on this node to chunks for the remote caller.</summary>
    public sealed class Output(IServerStreamWriter<StreamPiece> to) : IServerStreamWriter<ProgramOutput>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(ProgramOutput message) => WriteAsync(message, CancellationToken.None);

        public Task WriteAsync(ProgramOutput message, CancellationToken cancellationToken) =>
            to.WriteAsync(
                message.WhatCase == ProgramOutput.WhatOneofCase.Data
                    ? new StreamPiece { Data = message.Data }
                    : new StreamPiece { Output = message },
                cancellationToken
            );
    }
}
