using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>A queue of actions that other threads pass to the main thread of the guard process.</summary>
internal sealed class Inbox : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Queue<Action> _actions = new();
    private readonly WakeUp _wake = new();

    /// <summary>Becomes readable when an action is queued.</summary>
    public int Descriptor => _wake.Descriptor;

    /// <summary>Runs the action on the main thread and waits for it to complete.</summary>
    public void Invoke(Action action)
    {
        using var done = new ManualResetEventSlim();
        Post(() =>
        {
            try
            {
                action();
            }
            finally
            {
                done.Set();
            }
        });
        done.Wait();
    }

    /// <summary>Queues the action without waiting for it.</summary>
    public void Post(Action action)
    {
        lock (_gate)
        {
            _actions.Enqueue(action);
        }

        _wake.Signal();
    }

    /// <summary>Runs all queued actions. Must be called on the main thread.</summary>
    public void Drain()
    {
        _wake.Clear();
        while (Next() is { } action)
        {
            action();
        }
    }

    public void Dispose() => _wake.Dispose();

    private Action? Next()
    {
        lock (_gate)
        {
            return _actions.TryDequeue(out var action) ? action : null;
        }
    }
}
