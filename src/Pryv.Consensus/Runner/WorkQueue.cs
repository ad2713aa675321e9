using System.Diagnostics;

namespace Pryv.Consensus.Runner;

/// <summary>A thread that processes queued items one at a time. It stops if an item throws an exception.</summary>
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

    /// <param name="name">The name of the thread.</param>
    /// <param name="work">Processes one item.</param>
    /// <param name="failed">Receives the exception if processing an item fails.</param>
    /// <param name="inBackground">
    /// Whether to use a low-priority thread, for work that no client is waiting for. See <see cref="BackgroundThread"/>.
    /// </param>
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

    /// <summary>How long the current item has been running, or zero if there is none.</summary>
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

    /// <summary>Stops the thread after the current item. Queued items are dropped.</summary>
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
