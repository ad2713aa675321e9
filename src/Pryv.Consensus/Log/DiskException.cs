namespace Pryv.Consensus.Log;

/// <summary>The disk failed or refused; after it nothing that was not flushed before may be relied on, so the node stops.</summary>
public class DiskException : Exception
{
    public DiskException(string message)
        : base(message) { }

    public DiskException(string message, Exception inner)
        : base(message, inner) { }

    /// <summary>There was no room for what was to be written.</summary>
    public bool IsFull { get; init; }
}

/// <summary>The disk has no room for another file. Nothing was written, so the same may be tried again when there is room.</summary>
public sealed class NoRoomException(string message) : DiskException(message);
