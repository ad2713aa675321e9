using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>A queue of actions that other threads pass to the guard's main thread.</summary>
internal sealed class Inbox : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Queue<Action> _orders = new();
    private readonly WakeUp _wake = new();

    /// <summary>Becomes readable when an action is queued.</summary>
    public int Descriptor => _wake.Descriptor;

    /// <summary>Runs the action on the main thread and waits for it to complete.</summary>
    public void Do(Action order)
    {
        using var done = new ManualResetEventSlim();
        Leave(() =>
        {
            try
            {
                order();
            }
            finally
            {
                done.Set();
            }
        });
        done.Wait();
    }

    /// <summary>Queues the action without waiting for it.</summary>
    public void Leave(Action order)
    {
        lock (_gate)
        {
            _orders.Enqueue(order);
        }

        _wake.Ring();
    }

    /// <summary>Runs all queued actions. Must be called on the main thread.</summary>
    public void Empty()
    {
        _wake.Clear();
        while (Next() is { } order)
        {
            order();
        }
    }

    public void Dispose() => _wake.Dispose();

    private Action? Next()
    {
        lock (_gate)
        {
            return _orders.TryDequeue(out var order) ? order : null;
        }
    }
}
