namespace Pryvd.Mirror.Receiver;

/// <summary>The points of a history that are being read or are needed for a rollback. They are not merged, and give way last.</summary>
internal sealed class PointPins
{
    private readonly List<Pin> _pins = [];
    private readonly Queue<long> _unneeded = [];

    /// <summary>The points that the daemon has asked to pin.</summary>
    public List<long> Requested { get; set; } = [];

    /// <param name="fail">Ends the reader, with a reason.</param>
    /// <param name="isTemporary">Whether the point exists only for this reader.</param>
    public IDisposable Add(long point, Action<string> fail, bool isTemporary)
    {
        lock (_pins)
        {
            _pins.Add(new Pin(this, point, fail, isTemporary));
            return _pins[^1];
        }
    }

    public bool Contains(long point)
    {
        lock (_pins)
        {
            return Requested.Contains(point) || _pins.Exists(pin => pin.Point == point);
        }
    }

    /// <summary>Returns a temporary point whose reader has ended, or null.</summary>
    public long? TakeUnneeded()
    {
        lock (_pins)
        {
            return _unneeded.TryDequeue(out var point) ? point : null;
        }
    }

    /// <summary>Readers keep deleted files open, so their space is free only after this.</summary>
    public void FailReaders(Predicate<long> ofPoint, string reason)
    {
        List<Pin> failed;
        lock (_pins)
        {
            failed = _pins.FindAll(pin => ofPoint(pin.Point));
        }

        failed.ForEach(pin => pin.Fail(reason));
    }

    private sealed class Pin(PointPins owner, long point, Action<string> fail, bool isTemporary) : IDisposable
    {
        public long Point => point;

        public Action<string> Fail => fail;

        public void Dispose()
        {
            lock (owner._pins)
            {
                if (owner._pins.Remove(this) && isTemporary)
                {
                    owner._unneeded.Enqueue(point);
                }
            }
        }
    }
}
