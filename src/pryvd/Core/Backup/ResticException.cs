namespace Pryvd.Backup;

/// <summary>A restic command failed. The message tells the user why, and what to do.</summary>
public sealed class ResticException(string message) : Exception(message)
{
    /// <summary>Whether the command failed because no repository exists at the location.</summary>
    public bool IsMissing { get; init; }

    /// <summary>True if the repository is read-only. Nothing was changed.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>True if another process has locked the repository. Nothing was changed.</summary>
    public bool IsLocked { get; init; }

    /// <summary>True if the repository lacks data that a backup needs, or that data has changed.</summary>
    internal bool IsDamaged { get; init; }

    /// <summary>True if the restored data does not fit on the local disk.</summary>
    public bool LacksSpace { get; init; }
}
