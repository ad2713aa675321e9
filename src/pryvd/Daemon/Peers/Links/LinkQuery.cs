using Pryv.Internal.V1;

namespace Pryvd.Peers.Links;

/// <summary>Sends a single query over a peer connection and reads the reply.</summary>
internal static class LinkQuery
{
    /// <param name="stream">A new connection, which is left open.</param>
    /// <param name="question">The query, which is sent as the first record on the connection.</param>
    /// <exception cref="IOException">The other side closed the connection without answering.</exception>
    public static async Task<LinkAnswer> QueryAsync(Stream stream, LinkOpening question, CancellationToken cancel)
    {
        await stream.WriteAsync(LinkRecords.Encode(question), cancel);
        return LinkAnswer.Parser.ParseFrom(
            await LinkRecords.ReadFirstAsync(LinkRecords.ReaderOf(stream, bufferBytes: 256), LinkRecords.MaxAnswerBytes, cancel)
        );
    }
}
