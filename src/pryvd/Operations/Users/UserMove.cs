using Pryvd.Model.Components;

namespace Pryvd.Operations;

/// <summary>A transfer of a user's data from one instance to another, as both nodes need to know it.</summary>
/// <param name="User">The user's name.</param>
/// <param name="Cursor">The position up to which the target has the data, or empty if it has none.</param>
/// <param name="IsFinalPass">Whether the user's writes are frozen at the source.</param>
public sealed record UserMove(string User, InstanceId From, InstanceId To, string Cursor, bool IsFinalPass)
{
    /// <summary>Name of the stream that feeds a read replica.</summary>
    public const string ReplicaStream = "replica";

    /// <summary>
    /// Name of the stream that exports a user's data for an operator. It identifies the user as COMPONENT/KEY instead of a
    /// replica id.
    /// </summary>
    public const string ExportStream = "user-given";

    public const int MaxCursorLength = 200;

    /// <summary>The part of the data to transfer, as the component names it, or empty for all of it.</summary>
    public string Part { get; init; } = "";

    /// <summary>A cursor is passed from a hook on one side to a hook on the other in an environment variable.</summary>
    public static bool IsValidCursor(string text) => text.Length <= MaxCursorLength && !text.Any(char.IsControl);
}
