using System.Buffers;
using System.Net.Security;
using Pryv.Internal.V1;
using Pryvd.Peers;
using Pryvd.Peers.Links;
using Pryvd.Sessions;

namespace Pryvd.Tests.Peers;

/// <summary>A raw link to a node's peer port, on which a test can write arbitrary bytes.</summary>
internal sealed class TestLink(SslStream stream) : IAsyncDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Connects with the node's own certificate, so that the link is accepted as part of the cluster.</summary>
    public static async Task<TestLink> DialAsync(ClusterSession session, string address) =>
        new(
            (SslStream)
                (await session.Channels.LinkAsync(session.NodeId, address, PeerProtocol.Messages, CancellationToken.None)).Stream
        );

    /// <summary>Connects and sends a valid opening.</summary>
    public static async Task<TestLink> OpenAsync(MemberSession session, string address)
    {
        var link = await DialAsync(session, address);
        await link.WriteAsync(LinkRecords.Encode(OpeningOf(session)));
        return link;
    }

    public static LinkOpening OpeningOf(MemberSession session) => PeerProtocol.QuestionOf(session.LogIdentity);

    public Task WriteAsync(byte[] bytes) => stream.WriteAsync(bytes).AsTask();

    public async Task SendAsync(IEnumerable<byte[]> messages)
    {
        var records = new ArrayBufferWriter<byte>();
        foreach (var message in messages)
        {
            LinkRecords.Write(records, message);
        }

        try
        {
            await WriteAsync(records.WrittenSpan.ToArray());
        }
        catch (IOException)
        {
            // The peer refused the link before everything was written.
        }
    }

    public async Task<LinkAnswer> AnswerAsync()
    {
        var length = new byte[4];
        await stream.ReadExactlyAsync(length).AsTask().WaitAsync(TestTimeout);
        var record = new byte[BitConverter.ToInt32(length)];
        await stream.ReadExactlyAsync(record).AsTask().WaitAsync(TestTimeout);
        return LinkAnswer.Parser.ParseFrom(record);
    }

    /// <summary>Shuts down the sending side and waits until the peer has read everything or refused it.</summary>
    public async Task FinishAsync()
    {
        try
        {
            await stream.ShutdownAsync();
            await stream.CopyToAsync(Stream.Null).WaitAsync(TestTimeout);
        }
        catch (IOException)
        {
            // The link is already closed.
        }
    }

    public ValueTask DisposeAsync() => stream.DisposeAsync();
}
