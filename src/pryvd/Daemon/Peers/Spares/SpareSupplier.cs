using System.IO.Pipelines;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Peers.Links;
using Pryvd.Rpc;

namespace Pryvd.Peers.Spares;

/// <summary>Asks one peer whether it can connect to this node, and keeps spare connections open to it while it cannot.</summary>
internal sealed class SpareSupplier : IAsyncDisposable
{
    /// <summary>Enough for the two message links and one call without waiting for a replacement.</summary>
    public const int Count = 3;

    private const int BufferBytes = 4096;

    /// <summary>Longer than the peer's own attempt to connect.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MinQuestionInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxQuestionInterval = TimeSpan.FromMinutes(1);

    /// <summary>Short, because a peer that starts waits only briefly for this node's answer to its start query.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    private readonly Func<CancellationToken, Task<OpenLink>> _dial;
    private readonly SpareOpening _question;
    private readonly string _localPort;
    private readonly TimeProvider _clock;
    private readonly CancellationToken _sessionEnded;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _asking;
    private (CancellationTokenSource Stop, Task Running)? _supply;
    private volatile SpareAnswer? _answer;
    private volatile bool _hasAsked;

    /// <param name="dial">Connects to the peer's address.</param>
    /// <param name="question">This daemon's run id and address.</param>
    /// <param name="localPort">The Unix socket at which this node serves what arrives on a spare.</param>
    /// <param name="sessionEnded">Closes the connections that the peer is using. They outlast this object.</param>
    public SpareSupplier(
        Func<CancellationToken, Task<OpenLink>> dial,
        SpareOpening question,
        string localPort,
        TimeProvider clock,
        CancellationToken sessionEnded
    )
    {
        (_dial, _question, _localPort, _clock, _sessionEnded) = (dial, question, localPort, clock, sessionEnded);
        _asking = Task.Run(AskUntilReachedAsync, CancellationToken.None);
    }

    /// <summary>The peer's latest answer, or null if it has given none.</summary>
    public SpareAnswer? Answer => _answer;

    /// <summary>Whether the first question has been answered or has failed.</summary>
    public bool HasAsked => _hasAsked;

    /// <summary>Starts or stops the supply. Calls must not overlap.</summary>
    public async Task SupplyAsync(bool isNeeded)
    {
        if (isNeeded && _supply is null)
        {
            var stop = new CancellationTokenSource();
            _supply = (stop, Task.WhenAll(Enumerable.Range(0, Count).Select(_ => KeepOneAsync(stop.Token))));
        }
        else if (!isNeeded && _supply is { } supply)
        {
            _supply = null;
            await supply.Stop.CancelAsync();
            await supply.Running;
            supply.Stop.Dispose();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await SupplyAsync(isNeeded: false);
        await _asking;
        _stop.Dispose();
    }

    private static bool IsLinkFailure(Exception failure) =>
        failure
            is RpcException
                or IOException
                or SocketException
                or OperationCanceledException
                or ObjectDisposedException
                or WireFormatException
                or InvalidProtocolBufferException;

    private async Task AskUntilReachedAsync()
    {
        for (var delay = MinQuestionInterval; !_stop.IsCancellationRequested; delay = Backoff.Next(delay, MaxQuestionInterval))
        {
            _answer = await TryAskAsync() ?? _answer;
            _hasAsked = true;
            if (_answer is { Unreachable.Length: 0 })
            {
                return;
            }

            await Task.WhenAny(Task.Delay(delay, _clock, _stop.Token));
        }
    }

    private async Task<SpareAnswer?> TryAskAsync()
    {
        try
        {
            await using var stream = (await _dial(_stop.Token)).Stream;
            return await OpenAsync(stream, LinkRecords.ReaderOf(stream, BufferBytes), _question, _stop.Token);
        }
        catch (Exception failure) when (IsLinkFailure(failure))
        {
            return null;
        }
    }

    private async Task KeepOneAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            OpenLink? link = null;
            try
            {
                link = await _dial(stop);
                var reader = LinkRecords.ReaderOf(link.Stream, BufferBytes);
                await OpenAsync(link.Stream, reader, new SpareOpening { Run = _question.Run }, stop);

                // The peer takes the spare by starting its TLS handshake on it.
                var first = await reader.ReadAsync(stop);
                reader.AdvanceTo(first.Buffer.Start);
                if (!first.Buffer.IsEmpty)
                {
                    _ = ServeAsync(link, reader);
                    link = null;
                    continue;
                }
            }
            catch (Exception failure) when (IsLinkFailure(failure))
            {
                // The peer is down or has rejected this node, which the node's other connections to it report.
            }
            finally
            {
                link?.Stream.Dispose();
            }

            await Task.WhenAny(Task.Delay(RetryDelay, _clock, stop));
        }
    }

    private async Task ServeAsync(OpenLink link, PipeReader reader)
    {
        await using var stream = link.Stream;
        try
        {
            DeadPeerDetection.EnableForReceiver(link.Socket!);
            await using var local = await GrpcTransport.OpenAsync(_localPort, _sessionEnded);
            await Relay.RunAsync(reader.AsStream(), stream, local, _sessionEnded);
        }
        catch (Exception failure) when (IsLinkFailure(failure))
        {
            // The peer sees the connection close, and reports the failure of its call.
        }
    }

    /// <exception cref="IOException">The peer has rejected this node.</exception>
    private static async Task<SpareAnswer> OpenAsync(
        Stream stream,
        PipeReader reader,
        SpareOpening opening,
        CancellationToken stop
    )
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
        deadline.CancelAfter(AnswerTimeout);
        await stream.WriteAsync(LinkRecords.Encode(opening), deadline.Token);
        var answer = SpareAnswer.Parser.ParseFrom(
            await LinkRecords.ReadFirstAsync(reader, LinkRecords.MaxAnswerBytes, deadline.Token)
        );
        return answer.Rejection.Length == 0 ? answer : throw new IOException(answer.Rejection);
    }
}
