using Pryvd.Model.Components;

namespace Pryvd.Operations;

/// <summary>The parameters for transferring a user's data from one instance to another.</summary>
/// <param name="User">The user's name.</param>
/// <param name="Cursor">
/// The position in the exported data up to which the target instance has received it. Empty before the first copy.
/// </param>
/// <param name="IsFinalPass">
/// Whether this is the last copy pass, during which the user's writes are frozen in the source instance.
/// </param>
public sealed record UserMove(string User, InstanceId From, InstanceId To, string Cursor, bool IsFinalPass)
{
    /// <summary>Name of the node-to-node stream that sends a user's data to a read replica.</summary>
    public const string ReplicaStream = "replica";

    /// <summary>
    /// Name of the stream that exports a user's data for an operator. This stream identifies the user as COMPONENT/KEY, not by a
    /// replica id.
    /// </summary>
    public const string ExportStream = "user-given";

    public const int MaxCursorLength = 200;

    /// <summary>
    /// The subset of the user's data to transfer, or empty for all of it. Each component defines its own subset names.
    /// </summary>
    public string Part { get; init; } = "";

    /// <summary>
    /// Whether the position that an import hook reported can be passed on in an environment variable. It must be short enough and
    /// contain no control characters.
    /// </summary>
    public static bool IsValidCursor(string text) => text.Length <= MaxCursorLength && !text.Any(char.IsControl);
}
