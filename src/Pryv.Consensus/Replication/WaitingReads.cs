namespace Pryv.Consensus.Replication;

/// <summary>Linearizable reads that are waiting for this member to apply the log up to their read index.</summary>
internal sealed class WaitingReads
{
    private readonly PriorityQueue<long, LogIndex> _waiting = new();

    public void Add(long token, LogIndex index) => _waiting.Enqueue(token, index);

    public IEnumerable<ReplicaEffect> Applied(LogIndex applied)
    {
        while (_waiting.TryPeek(out _, out var index) && index <= applied)
        {
            yield return new ReplicaEffect.ReadDone(_waiting.Dequeue(), applied);
        }
    }
}
