using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Input of the agent. Each effect that is work is answered by exactly one event, whether it succeeded or not.</summary>
public abstract record AgentEvent
{
    private AgentEvent()
    {
    }

    /// <summary>Time has passed. To be given at <see cref="AgentCore.NextWakeBootMs"/> at the latest.</summary>
    public sealed record Tick : AgentEvent;

    /// <summary>A new state was applied.</summary>
    public sealed record OrdersChanged(Orders Orders) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.ListRuns"/> with everything that the driver knows.</summary>
    public sealed record RunsListed(IReadOnlyList<DriverInstance> Runs) : AgentEvent;

    /// <summary>The driver was lost, or could not carry out an effect. Its runs are listed again after a moment.</summary>
    public sealed record DriverFailed(string Reason) : AgentEvent;

    /// <summary>A run ended.</summary>
    public sealed record RunEnded(DriverInstance Run) : AgentEvent;

    /// <summary>A container runs now, or its engine has trouble with it.</summary>
    public sealed record RunChanged(DriverInstance Run) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.Start"/>.</summary>
    public sealed record Started(DriverInstance Run) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.Start"/>. The next listing shows whether the run exists after all.</summary>
    public sealed record StartFailed(InstanceId Instance, long Run, string Reason, StatusNote Note = StatusNote.None) : AgentEvent;

    /// <summary>Work on a version has come to a stage: <see cref="VersionStage.Fetching"/> or <see cref="VersionStage.Preparing"/>.</summary>
    public sealed record VersionStaged(VersionKey Key, VersionStage Stage) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.MakeVersion"/>.</summary>
    public sealed record VersionMade(VersionKey Key) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.MakeVersion"/>.</summary>
    /// <param name="Final">Whether trying again cannot help.</param>
    public sealed record VersionFailed(VersionKey Key, string Reason, bool Final) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.MakeFolder"/>: the home or scratch folder exists.</summary>
    /// <param name="HasFormerUsers">Whether it may have data of people who have left the instance.</param>
    public sealed record FolderMade(InstanceId Instance, long Generation, bool HasFormerUsers = false) : AgentEvent
    {
        /// <summary>Whether the data may be frozen.</summary>
        public bool NeedsThaw { get; init; }
    }

    /// <summary>Answers <see cref="AgentEffect.Thaw"/>. The error is null on success.</summary>
    public sealed record Thawed(InstanceId Instance, long Run, string? Error) : AgentEvent;

    /// <summary>An instance that runs has data of people who have left, which must go before it goes on serving.</summary>
    public sealed record FormerUsersFound(InstanceId Instance) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.DeleteFormerUsers"/>.</summary>
    /// <param name="Problem">Null when nothing of them is left.</param>
    public sealed record FormerUsersDeleted(InstanceId Instance, long Run, string? Problem) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.MakeFolder"/>.</summary>
    /// <param name="DataLost">The home was made once, and its marker is missing (invariant 11).</param>
    public sealed record FolderFailed(InstanceId Instance, long Generation, string Reason, bool DataLost) : AgentEvent;

    /// <summary>Somebody gave the home other data, or none: it is looked at again at once.</summary>
    public sealed record FolderChanged(InstanceId Instance) : AgentEvent;

    /// <summary>Follows <see cref="AgentEffect.Configure"/>: what the instance is configured with has changed, or is known now.</summary>
    public sealed record Configured(InstanceId Instance, Configuration Configuration) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.Tell"/>.</summary>
    /// <param name="Marks">Of which the run has heard.</param>
    /// <param name="Problem">What went wrong; empty for nothing.</param>
    public sealed record Told(InstanceId Instance, long Run, IReadOnlyDictionary<string, string> Marks, string Problem) : AgentEvent;

    /// <summary>The checks of a run have not passed yet, and why.</summary>
    public sealed record CheckFails(InstanceId Instance, long Run, string Detail) : AgentEvent;

    /// <summary>The checks of a run together turned to healthy or unhealthy.</summary>
    public sealed record CheckTurned(InstanceId Instance, long Run, bool Healthy, string Detail) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.Verify"/>.</summary>
    /// <param name="Problem">Null when the version passed.</param>
    public sealed record Verified(InstanceId Instance, long Run, string? Problem) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.Follow"/> and <see cref="AgentEffect.ChangeRole"/>.</summary>
    /// <param name="Run">Null before a start.</param>
    /// <param name="Mark">Of the role that was to be taken.</param>
    /// <param name="Problem">Null when it was taken.</param>
    public sealed record RoleTaken(InstanceId Instance, long? Run, string Mark, string? Problem) : AgentEvent;

    /// <summary>A copy was asked how far it is.</summary>
    /// <param name="IsAwaited">Whether the leader may wait for it, to choose a new primary.</param>
    public sealed record PositionRead(InstanceId Instance, Position Position, bool IsAwaited) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.Report"/>.</summary>
    public sealed record ReportAnswered(long Sequence, AgentReportReply Reply) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.Report"/>: no leader took it in time.</summary>
    public sealed record ReportFailed(long Sequence) : AgentEvent;

    /// <summary>Work for a job has ended, or goes otherwise than before. The leader waits for it.</summary>
    public sealed record WorkTurned : AgentEvent;

    /// <summary>Somebody wants this program of an instance to start again, and no other.</summary>
    public sealed record RestartAsked(InstanceId Instance) : AgentEvent;

    /// <summary>The node's capacity, score and tags were measured.</summary>
    public sealed record Measured(NodeMeasure Measure) : AgentEvent;

    /// <summary>The node's address changed. Instances that start from now on get the new one. Running ones are left alone while their checks pass there.</summary>
    public sealed record Moved(AgentSelf Self) : AgentEvent;

    /// <summary>The daemon will be stopped. One last report asks for leases that outlast the stop.</summary>
    public sealed record StopPlanned : AgentEvent;

    /// <summary>The machine shuts down. The cluster is told first, then everything is stopped as its file says.</summary>
    public sealed record MachineEnds : AgentEvent;
}

/// <summary>What each report says about the node itself.</summary>
/// <param name="Score">0 (give me nothing) to 100.</param>
/// <param name="Tags">What plugin executables reported (O7).</param>
public sealed record NodeMeasure(int CpuMillis, int MemoryMb, long DiskFreeMb, int Score, IReadOnlyDictionary<string, string> Tags)
{
    public HomeList Homes { get; init; } = HomeList.Empty;

    public static readonly NodeMeasure Unknown = new(0, 0, 0, 100, new Dictionary<string, string>()) { Homes = HomeList.Unread };
}
