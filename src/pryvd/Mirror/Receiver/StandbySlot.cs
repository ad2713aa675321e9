using Pryvd.Mirror.Control;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>Opens and closes the standby of one tree, and carries out the daemon's requests on it.</summary>
internal sealed class StandbySlot(string tree)
{
    /// <summary>The store is disposed only when no request uses it.</summary>
    private readonly ReaderWriterLockSlim _inUse = new();

    private readonly Lock _replacing = new();
    private readonly Lock _former = new();

    public Standby? Standby { get; private set; }

    public ReceiverReply Open(ReceiverRequest request)
    {
        lock (_replacing)
        {
            if (Standby is { } open && (open.StandbyId != request.StandbyId || !open.Store.IsInPlace()))
            {
                Close(promotes: false);
            }

            Standby ??= new Standby(tree, request.StandbyId ?? "", LinkKey.Generate());
            Standby.Common.LogPath = request.ChangeLog;
            if (request.CompleteAtMs is { } timeMs)
            {
                Standby.Use(() => Standby.Store.MarkComplete(timeMs, Standby.StandbyId));
            }

            Standby.ClockOffsetMs = request.ClockOffsetMs;
            Standby.Scrub = request.Scrub ?? Standby.Scrub;
            if (request.Keep is { } kept)
            {
                Standby.Keep(kept);
            }

            return new ReceiverReply
            {
                Status = Standby.Status,
                StandbyId = Standby.StandbyId,

                // A scrub has its result before it pins a point, so a reply with the point has the result too.
                Diverged = Standby.Store.Diverged,
                Scrub = Standby.Store.Scrub.Result,
                HistoryDamage = request.Keep is null ? null : Standby.Store.History.TakeDamage(),
                Damage = request.Keep is null ? null : Standby.Store.Damage.Take(),
                Key = Standby.Key.Pem,
                Points = Standby.Store.History.Points,
            };
        }
    }

    /// <summary>Returns the standby for reading. One that is opened only for this has a key that no sender knows.</summary>
    public Standby OpenExisting()
    {
        lock (_replacing)
        {
            CloseIfDeleted();
            return Standby ??= Directory.Exists(tree)
                ? new Standby(tree, "", LinkKey.Generate())
                : throw new IOException("the standby no longer exists");
        }
    }

    public ReceiverReply UseFormer(ReceiverRequest request)
    {
        lock (_former)
        {
            FormerStandby.Handle(request);
            return new ReceiverReply();
        }
    }

    public void CloseIfDeleted()
    {
        lock (_replacing)
        {
            if (Standby?.Store.IsInPlace() == false)
            {
                Close(promotes: false);
            }
        }
    }

    public ReceiverReply Promote(ReceiverRequest request)
    {
        lock (_replacing)
        {
            OpenExisting().Common.LogPath = request.ChangeLog;
            return Close(promotes: true);
        }
    }

    private ReceiverReply Close(bool promotes)
    {
        lock (_replacing)
        {
            var closing = promotes ? OpenExisting() : Standby;
            Standby = null;
            try
            {
                return new ReceiverReply { Status = closing?.Close(promotes), Damage = closing?.Store.Damage.Take() };
            }
            finally
            {
                _inUse.EnterWriteLock();
                closing?.Store.Dispose();
                _inUse.ExitWriteLock();
            }
        }
    }

    /// <summary>Carries out a request on a standby whose tree the caller holds.</summary>
    public ReceiverReply UseHeld(Standby standby, ReceiverRequest request)
    {
        _inUse.EnterReadLock();
        try
        {
            standby.RequireUsable();
            long point = 0;
            switch (request.Action)
            {
                case ReceiverAction.AddPoint:
                    standby.Use(() => point = standby.Store.History.Add(standby.NowMs));
                    break;
                case ReceiverAction.Export:
                    standby.Export(request.Point, request.Target ?? "");
                    break;
                case ReceiverAction.Unpin:
                    standby.Use(standby.Store.UnpinDiverged);
                    break;
                case ReceiverAction.Purge:
                    standby.Use(standby.Store.Journal.DeleteSpares);
                    break;
            }

            return new ReceiverReply { Point = point };
        }
        finally
        {
            _inUse.ExitReadLock();
        }
    }
}
