namespace Pryvd.Model.Jobs;

/// <summary>A node's report about a task that was assigned to it.</summary>
/// <param name="Id">The id of the <see cref="JobWork"/>.</param>
/// <param name="Detail">Tells operators how the task ended.</param>
public sealed record WorkResult(string Id, WorkState State, string Detail);

public enum WorkState
{
    Running,
    Done,
    Failed,

    /// <summary>It is unknown whether the task was carried out.</summary>
    Lost,
}
