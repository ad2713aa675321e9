namespace Pryvd.Agent.Artifacts;

/// <summary>
/// An artifact could not be fetched, stored or unpacked. The exception message states the cause and how to fix it.
/// </summary>
/// <param name="isPermanent">True if a retry with the same content cannot succeed.</param>
public sealed class ArtifactException(string message, bool isPermanent = false, Exception? inner = null)
    : Exception(message, inner)
{
    private const int NoSpace = 28;
    private const int QuotaExceeded = 122;

    public bool IsPermanent { get; } = isPermanent;

    /// <summary>Whether the disk has too little free space.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>Wraps a write failure in a message for the operator.</summary>
    public static ArtifactException FromWriteFailure(IOException failure, string what, string path) =>
        IsFull(failure)
            ? new ArtifactException(
                $"{what}: the disk of {path} is full. Free space on that disk, or lower artifact_space_mb; pryvd will retry.",
                false,
                failure
            )
            {
                IsDiskFull = true,
            }
            : new ArtifactException($"{what}: {failure.Message}", false, failure);

    private static bool IsFull(IOException failure) =>
        (failure.HResult & 0xffff) is NoSpace or QuotaExceeded
        || failure.Message.Contains("No space left", StringComparison.Ordinal);
}
