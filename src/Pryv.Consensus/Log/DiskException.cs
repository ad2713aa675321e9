namespace Pryv.Consensus.Log;

/// <summary>A disk operation failed. Unflushed writes may have been lost, so the node stops.</summary>
public class DiskException : Exception
{
    public DiskException(string message)
        : base(message) { }

    public DiskException(string message, Exception inner)
        : base(message, inner) { }

    /// <summary>Whether the operation failed because the disk is full.</summary>
    public bool IsFull { get; init; }
}

/// <summary>
/// The disk has no space for another file. Nothing was written, so the operation can be retried once space is available.
/// </summary>
public sealed class NoRoomException(string message) : DiskException(message);
