using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>One connection from a sender.</summary>
internal sealed class ReceiverSession(Standby standby, Link link)
{
    private const int PingIntervalMs = 1_000;
    private const int HoldPollIntervalMs = 200;
    private const int FilesPerMessage = 256;

    /// <summary>More would delay the acknowledgements on a slow link.</summary>
    private const int MaxRepairsPerPing = 4;

    /// <summary>The sender keeps changes in memory until they are flushed.</summary>
    private const long MaxUnflushedBytes = 4 << 20;

    private const long MaxUnflushedMs = 5_000;

    /// <summary>A longer pause could look like a stall to the sender.</summary>
    private const int MaxThrottleMs = 400;

    private readonly Journal _journal = standby.Store.Journal;
    private readonly ByteWriter _message = new();
    private readonly ManualResetEventSlim _ended = new(false, spinCount: 0);

    /// <summary>Null until the sender has resumed or begun a catch-up.</summary>
    private ReceiverPhase? _phase;

    private (long Stream, long Start) _catchUp;

    /// <summary>Every change before this time is at or before this position.</summary>
    private (long TimeMs, long Position)? _pong;

    /// <summary>Set during a catch-up by a new sender of the same data.</summary>
    private DivergenceCheck? _divergence;

    private TreeListing? _listing;
    private long _catchUpTimeMs;
    private long? _scrubId;
    private bool _holdsTree;

    /// <summary>One flush answers all requests that have arrived together.</summary>
    private bool _owesFlush;

    private long _flushedAtMs;
    private long _spaceCheckedAt;
    private double _throttleMs;

    private BlockHashes Blocks => field ??= new();

    private long ResumableStream => standby.Store.State.StandbyId == standby.StandbyId ? standby.Store.State.Stream : 0;

    public void Run()
    {
        var welcome = Link.Begin(MessageKind.Welcome).Write(ResumableStream).Write(standby.Store.Position);
        welcome.Write(ChangeKinds.Known.Bits).Write(standby.Common.Place);
        if (standby.Store.Unfinished is { } unfinished)
        {
            welcome.Write(unfinished.Stream).Write(unfinished.Start).Write(_journal.Received);
        }

        link.Send(welcome);
        var pinger = Threads.Start("ping", Ping);
        try
        {
            while (true)
            {
                Handle(link.Receive(out var body), body);
                if (_owesFlush && !link.HasMessage)
                {
                    Acknowledge(flushes: true);
                }
            }
        }
        finally
        {
            _ended.Set();
            standby.PingDue.Set();
            link.Abort();
            pinger.Join();

            // A first copy changes the tree as soon as nothing holds it.
            if (_phase == ReceiverPhase.CatchingUp && (standby.Store.State.IsCatchingUp || !_holdsTree))
            {
                standby.Store.Unfinished = new UnfinishedCatchUp(
                    _catchUp.Stream,
                    _catchUp.Start,
                    _catchUpTimeMs,
                    _divergence,
                    _listing!
                );
            }

            ReleaseTree();
        }
    }

    private void Handle(MessageKind kind, ByteReader body)
    {
        standby.RequireUsable();

        if (kind is MessageKind.Resume or MessageKind.OpenTree)
        {
            standby.Mismatch = null;
            if (_phase is null && (standby.Store.State is { IsCatchingUp: true } or { IsComplete: false }))
            {
                standby.Use(standby.Store.DiscardCatchUp);
            }
        }

        switch (kind)
        {
            case MessageKind.Offer when _phase is null:
                standby.Mismatch = ChangeKinds.Decode(ref body).FindMismatch(ChangeKinds.Known);

                break;
            case MessageKind.Resume when _phase is null && ResumableStream != 0:
                (_phase, standby.IsUnverified) = (ReceiverPhase.Applying, false);
                NoteIntents(body);
                Acknowledge(flushes: true);
                break;
            case MessageKind.OpenTree when _phase is null && !_holdsTree:
                _listing = OpenTree(StreamPlace.Decode(ref body));
                SendFiles([_listing.Root]);
                break;
            case MessageKind.ListFolder when _holdsTree:
                SendFiles(_listing!.EntriesOf(body.ReadText()));
                break;
            case MessageKind.ReleaseTree when _phase == ReceiverPhase.CatchingUp:
                standby.Use(() => standby.Store.RememberFirstCopy(_catchUp.Stream, _catchUp.Start, _catchUpTimeMs));
                ReleaseTree();
                break;
            case MessageKind.BeginCatchUp when _phase is null && _holdsTree:
                (_catchUp, _phase) = ((body.Read<long>(), body.Read<long>()), ReceiverPhase.CatchingUp);
                var isNewSender = standby.Store.State.IsComplete && ResumableStream != 0 && ResumableStream != _catchUp.Stream;
                if (isNewSender && body.Rest is [_, not 0, ..])
                {
                    standby.Use(() => standby.Store.PinDiverged(standby.NowMs, DivergedPoint.AfterCrash));
                }

                _divergence = isNewSender ? new DivergenceCheck(standby.Store.Tree, _journal.TimeMs) : null;
                if (!standby.Store.State.IsComplete)
                {
                    standby.Use(standby.Common.DeleteLog);
                }

                standby.Use(() => standby.Store.BeginCatchUp(_catchUp.Start));

                Acknowledge(flushes: false);
                break;
            case MessageKind.ContinueCatchUp when _phase is null && standby.Store.Unfinished is { } unfinished:
                HoldTree();
                (_catchUp, _phase) = ((unfinished.Stream, unfinished.Start), ReceiverPhase.CatchingUp);
                (_catchUpTimeMs, _divergence, standby.Store.Unfinished) = (unfinished.TimeMs, unfinished.Divergence, null);
                _listing = unfinished.Listing;
                Acknowledge(flushes: true);
                break;
            case MessageKind.HashRange when _holdsTree:
                var (hashedPath, offset) = (body.ReadText(), body.Read<long>());
                if (body.Rest.IsEmpty)
                {
                    SendHashes(hashedPath, offset);
                }
                else
                {
                    SendDataMap(hashedPath);
                }

                break;
            case MessageKind.ReadBlock when _holdsTree:
                SendBlock(body.ReadText(), body.Read<long>());
                break;
            case MessageKind.Unreadable:
                var path = body.ReadText();
                standby.Store.Damage.Add(body.Read<bool>() ? DamageKind.LiveRepaired : DamageKind.LiveUnreadable, path);
                break;
            case MessageKind.EndCatchUp when _phase == ReceiverPhase.CatchingUp:
                standby.Use(EndCatchUp);
                (_phase, _journal.TimeMs, _divergence, _listing) = (ReceiverPhase.Applying, _catchUpTimeMs, null, null);
                NoteIntents(body);
                ReleaseTree();
                Acknowledge(flushes: false);
                break;
            case MessageKind.Changes when _phase is not null:
                var (position, flushes) = (body.Read<long>(), body.Read<bool>());
                var changes = body.ReadBytes();
                NoteIntents(body);
                Append(position, flushes, changes);
                break;
            case MessageKind.Pong when _phase is not null:
                _pong ??= (body.Read<long>(), body.Read<long>());
                Acknowledge(flushes: Environment.TickCount64 - _flushedAtMs >= MaxUnflushedMs);
                RequestScrub();
                break;
            case not MessageKind.Pong when Enum.IsDefined(kind):
                throw new InvalidDataException($"the sender sent {kind} at the wrong time");
        }
    }

    private void EndCatchUp()
    {
        if (_divergence?.DivergedPath is { } path)
        {
            standby.Store.PinDiverged(standby.NowMs, path);
        }

        standby.Common.DeleteLog();
        standby.Common.Intents = StreamPlace.UnknownIntents;
        standby.Store.EndCatchUp(_catchUp.Stream, _catchUp.Start, standby.StandbyId);
        standby.IsUnverified = false;
    }

    /// <summary>An unfinished catch-up is discarded, so the number of the previous stream must stay until it ends.</summary>
    private void NoteIntents(ByteReader rest)
    {
        if (_phase != ReceiverPhase.CatchingUp)
        {
            standby.Common.Intents = rest.Rest.IsEmpty ? StreamPlace.UnknownIntents : rest.Read<long>();
        }
    }

    private void Append(long position, bool flushes, ReadOnlySpan<byte> changes)
    {
        if (position - _spaceCheckedAt >= MaxUnflushedBytes)
        {
            standby.RequireSpace();
            _spaceCheckedAt = position;
        }

        var files = Change.RequireKnown(changes);
        _divergence?.Add(changes);
        _journal.Append(position, changes);
        standby.Backlog.AddFiles(files);
        _owesFlush |= flushes || _journal.Received - _journal.Durable >= MaxUnflushedBytes;
        if (!_owesFlush || !link.HasMessage)
        {
            Acknowledge(_owesFlush);
        }

        if (standby.BacklogMs is > Backlog.MaxMs and var backlogMs && !standby.IsHeld)
        {
            // The changes are taken more slowly than they can be applied, the more so the longer the backlog is.
            _throttleMs += standby.Backlog.TimeToApplyMs(changes.Length, files) * Math.Min(backlogMs / Backlog.MaxMs, 16);
            _ended.Wait(Math.Min((int)_throttleMs, MaxThrottleMs));
            _throttleMs %= 1;
        }
    }

    private void Acknowledge(bool flushes)
    {
        if (flushes)
        {
            _journal.Flush();
            (_flushedAtMs, _owesFlush) = (Environment.TickCount64, false);
        }

        if (_pong is { } pong && _journal.Received >= pong.Position)
        {
            (_catchUpTimeMs, _pong) = (Math.Max(_catchUpTimeMs, pong.TimeMs), null);
            _journal.TimeMs = _phase == ReceiverPhase.CatchingUp ? _journal.TimeMs : _catchUpTimeMs;
        }

        if (_phase == ReceiverPhase.Applying && (standby.BacklogMs <= 2 * Backlog.MaxMs || standby.IsHeld))
        {
            _phase = ReceiverPhase.Ready;
        }

        link.Send(
            new Acknowledgement(_journal.Received, _journal.Durable, _phase!.Value).Encode(
                Link.Begin(MessageKind.Acknowledgement, _message)
            )
        );
    }

    private void RequestScrub()
    {
        if (
            _phase == ReceiverPhase.Ready
            && standby.Scrub is { } scrub
            && scrub.Id != _scrubId
            && standby.Store.Scrub.UnsentRepairs.IsEmpty
            && scrub.Id != standby.Store.Scrub.Result?.Id
        )
        {
            _scrubId = scrub.Id;
            link.Send(Link.Begin(MessageKind.Scrub, _message).Write(scrub.Id).Write(scrub.BytesPerSecond));
        }
    }

    /// <param name="origin">The state at which the sender's tree was promoted.</param>
    private TreeListing OpenTree(StreamPlace? origin)
    {
        // The list must include the journal, which cannot be applied while a reader holds the tree.
        for (HoldTree(); standby.Store.BacklogBytes > 0; HoldTree())
        {
            ReleaseTree();
            if (_ended.Wait(HoldPollIntervalMs))
            {
                throw new EndOfStreamException();
            }
        }

        _catchUpTimeMs = standby.NowMs;
        return new TreeListing(standby.Store.Tree, origin is null ? null : standby.Common.ChangesSince(origin.Value));
    }

    private void SendFiles(IEnumerable<ListedFile> files)
    {
        foreach (var group in files.Chunk(FilesPerMessage))
        {
            link.Send(ListedFile.EncodeAll(Link.Begin(MessageKind.Files, _message), group));
        }

        link.Send(Link.Begin(MessageKind.Files, _message));
    }

    private void SendHashes(string path, long offset)
    {
        using var file = standby.Store.Tree.OpenBelow(path);
        var range = Blocks.Read(file, offset, out var unreadable);
        Link.Begin(MessageKind.Hashes, _message);
        for (var start = 0; start < range.Length; start += BlockHashes.BlockBytes)
        {
            // No block has this hash, so the sender sends its own.
            _message.Write(
                BlockHashes.IsUnreadable(unreadable, start)
                    ? UInt128.MaxValue
                    : BlockHashes.Hash(BlockHashes.BlockAt(range, start))
            );
        }

        if (unreadable != 0)
        {
            standby.Store.Damage.Add(DamageKind.StandbyUnreadable, path);
        }

        link.Send(_message);
    }

    private void SendDataMap(string path)
    {
        using var file = standby.Store.Tree.OpenBelow(path);
        Link.Begin(MessageKind.Hashes, _message);
        if (DataMap.Read(file) is { } offsets)
        {
            _message.WriteList(offsets, offset => _message.Write(offset));
        }

        link.Send(_message);
    }

    private void SendBlock(string path, long offset)
    {
        using var file = standby.Store.Tree.OpenBelow(path);
        var block = new byte[BlockHashes.BlockBytes];
        var count = Math.Max(0, BlockHashes.TryRead(file, block, offset));
        block.AsSpan(0, count).CopyTo(Link.Begin(MessageKind.Block, _message).Extend(count));
        link.Send(_message);
    }

    private void HoldTree()
    {
        standby.Hold();
        _holdsTree = true;
    }

    private void ReleaseTree()
    {
        if (_holdsTree)
        {
            _holdsTree = false;
            standby.Release();
        }
    }

    private void SendRepairs()
    {
        for (var count = 0; count < MaxRepairsPerPing && standby.Store.Scrub.UnsentRepairs.TryDequeue(out var repair); count++)
        {
            link.Send(repair.Encode(Link.Begin(MessageKind.Repair)));
        }
    }

    private void Ping()
    {
        try
        {
            do
            {
                link.Send(Link.Begin(MessageKind.Ping).Write(standby.NowMs));
                SendRepairs();
                standby.PingDue.WaitOne(PingIntervalMs);
            } while (!_ended.IsSet);
        }
        catch (Exception failure) when (Link.IsFailure(failure))
        {
            _ended.Set();
        }
    }
}
