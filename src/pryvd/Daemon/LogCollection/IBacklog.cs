using Pryv.V1;

namespace Pryvd.LogCollection;

/// <summary>Log lines on this node that have not been sent to a collector yet. Reading starts at a saved position.</summary>
internal interface IBacklog
{
    /// <summary>Name of the source, for log messages.</summary>
    string Name { get; }

    /// <summary>Position of the next line to send. Empty if nothing has been sent yet.</summary>
    string Position { get; set; }

    /// <summary>Returns as many lines as fit into the buffer, or null if there are none.</summary>
    Batch? Next(byte[] buffer);

    /// <summary>Creates a log line with a notice from pryvd itself, to be inserted into this log.</summary>
    CollectedLine CreateNotice(string text, long nowMs);

    /// <summary>A batch of log lines to send.</summary>
    /// <param name="Lines">At least one line.</param>
    /// <param name="Bytes">Size of the lines in the original log.</param>
    /// <param name="After">Position after the last line.</param>
    /// <param name="IsLost">Whether earlier lines were deleted before they could be sent.</param>
    internal sealed record Batch(IReadOnlyList<CollectedLine> Lines, int Bytes, string After, bool IsLost = false);
}
