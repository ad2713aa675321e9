namespace Pryvd.Planning;

/// <summary>What would remain of an instance's data if its machine were lost now.</summary>
public sealed record Protection
{
    /// <summary>The best copy on another machine.</summary>
    public SurvivingCopy Copy { get; init; }

    /// <summary>The time of the standby's data. It is 0 without a usable standby, and null if no report tells it.</summary>
    public long? StandbyMs { get; init; }

    /// <summary>The time of the oldest history snapshot, or 0.</summary>
    public long HistoryMs { get; init; }

    /// <summary>The time up to which the repository has all writes, or 0.</summary>
    public long BackupMs { get; init; }

    /// <summary>Whether the backups would be lost with the machine.</summary>
    public bool HostsRepository { get; init; }

    /// <summary>Whether the remaining voters could decide a failover.</summary>
    public bool KeepsQuorum { get; init; }

    /// <summary>Why the standby protects less than the file asks for, or null.</summary>
    public string? StandbyFault { get; init; }
}
