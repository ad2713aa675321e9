using Pryvd.Model.Components;

namespace Pryvd.Operations;

/// <summary>
/// A user who has moved to an instance is in none of its earlier copies, and the previous instance deletes the user from its own.
/// </summary>
internal static class MovedUsers
{
    public const string Flag = "--without-moved-users";

    private const int MaxNames = 20;

    public static string Describe(InstanceId instance, IReadOnlyList<string> users) =>
        $"{Name(instance, users)} Save each of them first with 'pryvd backup create --user NAME', and restore that backup afterwards.";

    /// <summary>Describes the users of an instance whose current data no longer exists.</summary>
    public static string DescribeLost(InstanceId instance, IReadOnlyList<string> users) =>
        $"{Name(instance, users)} 'pryvd backup restore INSTANCE --to FOLDER' extracts their earlier data from their previous instance.";

    private static string Name(InstanceId instance, IReadOnlyList<string> users)
    {
        var more = users.Count > MaxNames ? $" and {users.Count - MaxNames} more" : "";
        return $"These users moved to {instance} after the copy was made, and have no data in it: "
            + $"{string.Join(", ", users.Take(MaxNames))}{more}.";
    }
}
