using Pryv.Consensus.Replication;

namespace Pryv.Consensus.Runner;

/// <summary>
/// The queue of events for the replica's thread. Raft messages are dropped when the queue is full, as a network might drop them.
/// Callers must limit the number of other events themselves.
/// </summary>
internal sealed class Inbox(int maxMessages)
{
    private readonly Lock _gate = new();
    private readonly Doorbell _bell = new();
    private List<ReplicaEvent> _waiting = [];
    private int _messages;
    private bool _stopped;

    public void Add(ReplicaEvent happened)
    {
        lock (_gate)
        {
            if (happened is ReplicaEvent.Received && ++_messages > maxMessages)
            {
                return;
            }

            _waiting.Add(happened);
            if (_waiting.Count > 1)
            {
                return;
            }
        }

        _bell.Ring();
    }

    /// <summary>
    /// Moves all queued events into <paramref name="batch"/>, which is cleared first. Waits at most
    /// <paramref name="milliseconds"/> for an event. Returns false once the inbox is stopped.
    /// </summary>
    public bool Take(ref List<ReplicaEvent> batch, int milliseconds)
    {
        batch.Clear();
        if (milliseconds > 0 && IsEmpty)
        {
            _bell.Sleep(milliseconds);
        }

        lock (_gate)
        {
            (batch, _waiting) = (_waiting, batch);
            _messages = 0;
            return !_stopped;
        }
    }

    public void Stop()
    {
        lock (_gate)
        {
            _stopped = true;
        }

        _bell.Ring();
    }

    private bool IsEmpty
    {
        get
        {
            lock (_gate)
            {
                return !_stopped && _waiting.Count == 0;
            }
        }
    }
}
