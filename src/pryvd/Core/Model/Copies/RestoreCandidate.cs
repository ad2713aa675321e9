using Pryvd.Backup;

namespace Pryvd.Model.Copies;

/// <summary>A copy on a node or a backup, with the properties that decide whether it is restored.</summary>
public sealed record RestoreCandidate(string Id, long TimeMs)
{
    /// <summary>The copy contains no write from after this time.</summary>
    public long LatestTimeMs { get; init; } = TimeMs;

    public bool IsComplete { get; init; } = true;

    public bool IsConsistent { get; init; } = true;

    /// <summary>The cluster that made the backup, or empty for this cluster.</summary>
    public string OtherCluster { get; init; } = "";

    /// <inheritdoc cref="StoredBackup.IsOfOtherLife"/>
    internal bool IsOfOtherLife { get; init; }

    /// <inheritdoc cref="StoredBackup.ReplacedMs"/>
    internal long ReplacedMs { get; init; }

    /// <param name="ownCluster">The name under which this cluster stores backups, or null outside a cluster.</param>
    public static RestoreCandidate From(StoredBackup backup, string? ownCluster) =>
        new(backup.Id, backup.Time.ToUnixTimeMilliseconds())
        {
            IsComplete = !backup.IsIncomplete,
            IsConsistent = backup.IsPointInTime != false,
            OtherCluster = backup.Cluster == ownCluster ? "" : backup.Cluster,
            IsOfOtherLife = backup.IsOfOtherLife,
            ReplacedMs = backup.ReplacedMs,
        };
}

/// <param name="AtMs">The time to return to, or null for the newest data.</param>
/// <param name="Id">The start of the id of the copy that an operator chose, or empty.</param>
public sealed record RestoreQuery(long NowMs, long? AtMs, string Id = "")
{
    /// <summary>The known times at which the data was replaced, for example by an earlier restore.</summary>
    public IReadOnlyList<long> ReplacedMs { get; init; } = [];

    /// <summary>The backup that the last restore has used is preferred to the data that it replaced.</summary>
    internal PastRestore? LastRestore { get; init; }

    /// <summary>Whether the requested time is from before the present project, so that one with its name may be meant.</summary>
    internal bool PredatesProject { get; init; }

    /// <summary>Whether the archived log counts. An id without a time stands for the backup as it was stored.</summary>
    public bool ReplaysLog { get; init; } = Id.Length == 0 || AtMs is not null;
}

/// <param name="AtMs">When the data was replaced.</param>
internal sealed record PastRestore(long AtMs, RecoveryPoint From);

/// <param name="Codes">The warnings about the copy, or the reason why there is none.</param>
public sealed record RestoreChoice(RestoreCandidate? Copy, IReadOnlyList<string> Codes)
{
    /// <summary>The chosen copy if it is a backup, with the id and the time of its <see cref="RecoveryPoint"/>.</summary>
    public StoredBackup? Backup { get; init; }
}
