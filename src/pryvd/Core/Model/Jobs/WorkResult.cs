namespace Pryvd.Model.Jobs;

/// <summary>A node's report about a task that was assigned to it.</summary>
/// <param name="Id">The id of the <see cref="JobWork"/>.</param>
/// <param name="Detail">A message for operators about how the task ended.</param>
public sealed record WorkResult(string Id, WorkState State, string Detail)
{
    /// <summary>The <see cref="Code"/> of a download that did not fit on the disk.</summary>
    public const string NoSpace = "no_space";

    /// <summary>The <see cref="Code"/> of work that failed because the backup repository is damaged.</summary>
    internal const string DamagedRepository = "damaged_repository";

    /// <summary>The <see cref="Code"/> of a backup that was not made, because the mirrored standby's node can make it.</summary>
    internal const string LeftToStandby = "left_to_standby";

    /// <summary>The <see cref="Code"/> of a download that was too large, and in whose place a sample was found intact.</summary>
    internal const string Sampled = "sampled";

    /// <summary>
    /// A code that gives the job more detail about the result. Usually empty.
    /// </summary>
    public string Code { get; init; } = "";

    /// <summary>After a restore, the id of the copy with the previous data. Empty if the previous folder was set aside.</summary>
    public string Copy { get; init; } = "";

    /// <summary>Null if the task has none, or was given as text.</summary>
    public Pryv.Internal.V1.WorkOutput? Output { get; init; }
}

public enum WorkState
{
    Running,
    Done,
    Failed,

    /// <summary>It is unknown whether the task was carried out.</summary>
    Lost,
}
