using Pryvd.Mirror.Control;
using Pryvd.Mirror.Views;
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
            if (request.AwaitedMs > Standby.Store.Journal.TimeMs)
            {
                Standby.PingDue.Set();
            }

            Standby.Store.History.HasGrown = request.HasGrown;
            Standby.Scrub = request.Scrub ?? Standby.Scrub;
            Standby.Store.Scrub.Repairs = Standby.Scrub?.Repairs == true;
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

    public ReceiverReply UseFormer(ReceiverRequest request, DaemonConnection connection)
    {
        lock (_former)
        {
            if (request.Keep is { } kept)
            {
                FormerStandby.Thin(request.Tree, kept);
            }

            var folder = request.Point == 0 ? null : connection.OpenView(() => FormerStandby.OpenPoint(request), standby: null);
            return new ReceiverReply { Folder = folder };
        }
    }

    /// <summary>A view of the present state needs a hold, which ends as soon as that state is a point.</summary>
    public ReceiverReply OpenView(ReceiverRequest request, DaemonConnection connection)
    {
        var standby = OpenExisting();
        _inUse.EnterReadLock();
        try
        {
            if (Standby != standby)
            {
                throw new IOException("the standby was closed");
            }

            if (request.Point != 0)
            {
                return new ReceiverReply { Folder = connection.OpenView(() => Read(request.Point), standby) };
            }

            var status = standby.Hold();
            try
            {
                long point = 0;
                standby.Use(() => point = status.IsComplete ? standby.Store.History.Add(standby.NowMs) : 0);
                var folder = point == 0 ? null : connection.OpenView(() => Read(point), standby, isTemporary: true);
                return new ReceiverReply { Folder = folder, Status = status };
            }
            finally
            {
                standby.Release();
            }
        }
        finally
        {
            _inUse.ExitReadLock();
        }

        PointReader Read(long point) =>
            new(tree + StandbyStore.WorkSuffix, point, standby.Store.Tree, saved: null, request.Marker);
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
