using System.Diagnostics;

namespace Pryv.Consensus.Runner;

/// <summary>A thread that does one piece of work after the other, until one throws.</summary>
internal sealed class WorkQueue<T> : IDisposable
{
    private readonly Action<T> _work;
    private readonly Action<Exception> _failed;
    private readonly Thread _thread;
    private readonly Lock _gate = new();
    private readonly Doorbell _bell = new();
    private readonly Queue<T> _waiting = new();
    private bool _stopped;
    private long _begun;

    /// <param name="name">Of its thread.</param>
    /// <param name="work">Does one item.</param>
    /// <param name="failed">Receives what an item threw.</param>
    /// <param name="inBackground">No reply waits for the work, see <see cref="BackgroundThread"/>.</param>
    public WorkQueue(string name, Action<T> work, Action<Exception> failed, bool inBackground = false)
    {
        (_work, _failed) = (work, failed);
        if (inBackground)
        {
            _thread = BackgroundThread.Start(name, Run);
            return;
        }

        _thread = new Thread(Run) { Name = name, IsBackground = true };
        _thread.Start();
    }

    /// <summary>How long the item under way has taken so far; zero while there is none.</summary>
    public TimeSpan UnderWay =>
        Volatile.Read(ref _begun) is var begun && begun == 0 ? TimeSpan.Zero : Stopwatch.GetElapsedTime(begun);

    public void Add(T item)
    {
        lock (_gate)
        {
            _waiting.Enqueue(item);
        }

        _bell.Ring();
    }

    /// <summary>Ends after the item under way; what waits is dropped.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _stopped = true;
        }

        _bell.Ring();

        if (Thread.CurrentThread != _thread)
        {
            _thread.Join();
        }
    }

    private void Run()
    {
        try
        {
            while (Next(out var item))
            {
                Volatile.Write(ref _begun, Stopwatch.GetTimestamp());
                _work(item);
                Volatile.Write(ref _begun, 0);
            }
        }
        catch (Exception failure)
        {
            _failed(failure);
        }
    }

    private bool Next(out T item)
    {
        while (true)
        {
            lock (_gate)
            {
                item = default!;
                if (_stopped || _waiting.TryDequeue(out item!))
                {
                    return !_stopped;
                }
            }

            _bell.Sleep(Timeout.Infinite);
        }
    }
}
