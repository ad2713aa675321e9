using System.Collections.Concurrent;
using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>One connection to the receiver, with a thread for each direction and one for a catch-up.</summary>
internal sealed class SenderSession(NodeTable nodes, Outbox outbox, Link link, StandbyTarget target) : IDisposable
{
    /// <summary>How long changes for which nothing waits are collected before they are sent.</summary>
    private const int SendDelayMs = 10;

    private readonly CancellationTokenSource _ended = new();
    private readonly BlockingCollection<byte[]> _replies = [];
    private readonly BlockingCollection<byte[]> _blocks = [];
    private readonly List<Thread> _threads = [];
    private readonly Lock _acknowledging = new();

    /// <summary>Held from taking a message until it is sent, which keeps the changes in order.</summary>
    private readonly Lock _sending = new();
    private readonly ByteWriter _message = new();
    private long _pingTime;
    private string? _failure;
    private string? _refusal;

    /// <summary>Receives the reason why the standby takes no changes, although it is connected.</summary>
    public required Action<string> ReportRefusal { get; init; }

    /// <inheritdoc cref="GapCheck.FirstPartDone"/>
    public required ManualResetEventSlim MayCatchUp { get; init; }

    public required ScrubRepair Repair { get; init; }

    /// <returns>The reason why the connection ended.</returns>
    public string Run()
    {
        outbox.TrySendInline = TrySendInline;
        Guard(Receive);
        _threads.ForEach(thread => thread.Join());
        outbox.Progress = null;
        outbox.Disconnect();
        lock (_sending)
        {
            outbox.TrySendInline = null;
            return _failure!;
        }
    }

    /// <summary>After this call, no acknowledgement of this connection has an effect.</summary>
    public void End(string reason)
    {
        lock (_acknowledging)
        {
            _failure ??= reason;
            _ended.Cancel();
            outbox.Disconnect();
        }

        link.Abort();
        outbox.HasWork.Set();
    }

    public void Dispose()
    {
        _ended.Dispose();
        _replies.Dispose();
        _blocks.Dispose();
    }

    private void Receive()
    {
        while (true)
        {
            switch (link.Receive(out var body))
            {
                case MessageKind.Welcome when _threads.Count == 0:
                    var (stream, position, kinds) = (body.Read<long>(), body.Read<long>(), ChangeKinds.Decode(ref body));
                    Start(stream, position, kinds, body);
                    break;
                case MessageKind.Refusal:
                    ReportRefusal(_refusal = body.ReadText());
                    break;
                case MessageKind.Acknowledgement:
                    Acknowledge(Acknowledgement.Decode(ref body));
                    break;
                case MessageKind.Ping:
                    Volatile.Write(ref _pingTime, body.Read<long>());
                    MeasureDistance();
                    outbox.HasWork.Set();
                    break;
                case MessageKind.Scrub:
                    var (id, scrub) = (
                        body.Read<long>(),
                        new Scrub(nodes, outbox, Math.Max(1 << 20, body.Read<long>()), _ended.Token)
                    );
                    _threads.RemoveAll(thread => !thread.IsAlive);
                    _threads.Add(Threads.Start("scrub", () => Guard(() => scrub.Run(id))));
                    break;
                case MessageKind.Repair:
                    var repair = RangeRepair.Decode(ref body);
                    _threads.RemoveAll(thread => !thread.IsAlive);
                    _threads.Add(Threads.Start("repair", () => Guard(() => Repair.Apply(repair))));
                    break;
                case MessageKind.Files or MessageKind.Hashes:
                    _replies.Add(body.Rest.ToArray());
                    break;
                case MessageKind.Block:
                    _blocks.Add(body.Rest.ToArray());
                    break;
            }
        }
    }

    private void MeasureDistance()
    {
        var roundTripMs = link.MinRoundTrip.TotalMilliseconds;
        outbox.SetDistance(roundTripMs > target.MaxRoundTripMs ? roundTripMs : null);
    }

    private void Acknowledge(Acknowledgement acknowledgement)
    {
        lock (_acknowledging)
        {
            _ended.Token.ThrowIfCancellationRequested();
            outbox.Acknowledge(acknowledgement);
        }
    }

    /// <param name="rest">The standby's place, and the stream, start and position of a catch-up that it has kept.</param>
    private void Start(long stream, long position, ChangeKinds receiver, ByteReader rest)
    {
        var place = rest.Read<StreamPlace>();
        link.Send(Link.Begin(MessageKind.Offer).Write(ChangeKinds.Known.Bits));
        if (ChangeKinds.Known.FindMismatch(receiver) is { } mismatch)
        {
            // The receiver ends the silent link after a few seconds, and the next one may reach a newer process.
            ReportRefusal(mismatch);
            Acknowledge(Acknowledgement.Unusable);
            return;
        }

        MeasureDistance();
        if (
            !rest.Rest.IsEmpty
            && (rest.Read<long>(), rest.Read<long>()) == (outbox.Stream, nodes.Plan?.Start)
            && rest.Read<long>() is var received
            && outbox.CanResume(received)
        )
        {
            link.Send(Link.Begin(MessageKind.ContinueCatchUp));
            outbox.StartSending(received);
            MirrorLog.Write("The catch-up continues.");
            StartCatchUp(begin: null);
        }
        else if (stream == outbox.Stream && outbox.CanResume(position))
        {
            link.Send(Link.Begin(MessageKind.Resume).Write(nodes.Log.Intents));
            outbox.StartSending(position);
        }
        else
        {
            nodes.Plan?.Dispose();
            StartCatchUp(catchUp => catchUp.Begin(place, target.MayBeAhead));
        }

        _threads.Add(Threads.Start("send", () => Guard(Send)));
    }

    private void StartCatchUp(Action<CatchUp>? begin) =>
        _threads.Add(Threads.Start("catch-up", () => Guard(() => RunCatchUp(begin))));

    private void RunCatchUp(Action<CatchUp>? begin)
    {
        var catchUp = new CatchUp(nodes, outbox, link, _replies, new BlockRepair(link, _blocks, _ended.Token), _ended.Token);
        MayCatchUp.Wait(_ended.Token);
        begin?.Invoke(catchUp);
        catchUp.Finish();
        MirrorLog.Write("The catch-up is complete.");
    }

    private void Send()
    {
        for (long seen = -1; !_ended.IsCancellationRequested; )
        {
            if (Interlocked.Exchange(ref _pingTime, 0) is not 0 and var time)
            {
                link.Send(Link.Begin(MessageKind.Pong).Write(time).Write(outbox.End));
            }

            var end = outbox.End;
            (outbox.IsPolled, seen) = (end != seen, end);
            if (SendChanges(isInline: false) != Outgoing.Part)
            {
                outbox.HasWork.WaitOne(outbox.IsPolled ? SendDelayMs : Timeout.Infinite);
            }
        }
    }

    private bool TrySendInline()
    {
        if (!_sending.TryEnter())
        {
            return false;
        }

        try
        {
            return !_ended.IsCancellationRequested && SendChanges(isInline: true) != Outgoing.TooLarge;
        }
        catch (Exception failure) when (Link.IsFailure(failure))
        {
            // The session's own threads then fail, and end it.
            link.Abort();
            return false;
        }
        finally
        {
            _sending.Exit();
        }
    }

    private Outgoing SendChanges(bool isInline)
    {
        lock (_sending)
        {
            var taken = outbox.TakeChanges(_message, isInline);
            if (taken is Outgoing.Message or Outgoing.Part)
            {
                link.Send(_message.Write(nodes.Log.Intents));
            }

            return taken;
        }
    }

    private void Guard(Action work)
    {
        try
        {
            work();
        }
        catch (Exception failure) when (Link.IsFailure(failure))
        {
            End(
                failure is EndOfStreamException
                    ? _refusal ?? "the standby closed the connection"
                    : failure.GetBaseException().Message
            );
        }
    }
}
