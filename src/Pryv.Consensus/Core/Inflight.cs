namespace Pryv.Consensus.Core;

/// <summary>
/// Tracks the Append messages that one follower has not answered yet, oldest first. Their number and total size are limited.
/// </summary>
internal sealed class Inflight(int maxMessages, int maxBytes)
{
    private readonly Queue<(LogIndex Last, int Bytes)> _messages = new();
    private long _bytes;

    public bool IsFull => _messages.Count >= maxMessages || _bytes >= maxBytes;

    public int Count => _messages.Count;

    public void Add(LogIndex last, int size)
    {
        _messages.Enqueue((last, size));
        _bytes += size;
    }

    /// <summary>Removes the messages that the follower has acknowledged, up to log index <paramref name="index"/>.</summary>
    public void FreeTo(LogIndex index)
    {
        while (_messages.TryPeek(out var oldest) && oldest.Last <= index)
        {
            _bytes -= _messages.Dequeue().Bytes;
        }
    }

    public void Clear()
    {
        _messages.Clear();
        _bytes = 0;
    }
}
