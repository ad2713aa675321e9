using Pryv.Internal.V1;

namespace Pryvd.Guard.Protocol;

/// <summary>
/// All client connections to the guard process. When the connection limit is reached, the oldest connection is closed, so that a
/// new daemon can always connect.
/// </summary>
/// <param name="onDisconnected">Called for each caller that is disconnected.</param>
internal sealed class GuardCallers(GuardCalls calls, Action<GuardCaller> onDisconnected, GuardLog log) : IDisposable
{
    private const int MaxCallers = 16;

    private readonly List<GuardCaller> _callers = [];

    public IReadOnlyList<GuardCaller> All => _callers;

    public void Add(int connection)
    {
        if (_callers.Count == MaxCallers)
        {
            Drop(_callers[0], "there are too many connections, so the oldest one is closed");
        }

        _callers.Add(new GuardCaller(connection));
    }

    /// <summary>Answers the requests that have arrived.</summary>
    public void Serve(GuardCaller caller) => OrDrop(caller, () =>
        {
            foreach (var request in caller.Receive())
            {
                if (calls.Answer(request, caller) is { } reply)
                {
                    caller.Send(reply);
                }
            }
        });

    /// <summary>Sends the deferred reply to an earlier request.</summary>
    public void Answer(GuardCaller caller, GuardReply reply)
    {
        if (_callers.Contains(caller))
        {
            OrDrop(caller, () => caller.Send(reply));
        }
    }

    public void Flush(GuardCaller caller) => OrDrop(caller, caller.Flush);

    /// <summary>Notifies all subscribed callers that a supervised process has exited.</summary>
    public void NotifyEnded(GuardRun ended) => Broadcast(new GuardReply { Ended = ended });

    /// <summary>Notifies all subscribed callers that the state of a running process has changed.</summary>
    public void NotifyChanged(GuardRun changed) => Broadcast(new GuardReply { Changed = changed });

    private void Broadcast(GuardReply notification)
    {
        foreach (var caller in _callers.Where(c => c.Watches).ToList())
        {
            OrDrop(caller, () => caller.Send(notification));
        }
    }

    public void Dispose()
    {
        foreach (var caller in _callers)
        {
            caller.Dispose();
        }
    }

    private void OrDrop(GuardCaller caller, Action action)
    {
        try
        {
            action();
        }
        catch (GuardException reason)
        {
            Drop(caller, reason.Message);
        }
    }

    private void Drop(GuardCaller caller, string reason)
    {
        if (_callers.Remove(caller))
        {
            caller.Dispose();
            onDisconnected(caller);
            log.Log($"a connection was closed: {reason}");
        }
    }
}
