using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Output of the agent, in an order that matters: <see cref="Remember"/> is durable before any later effect begins.</summary>
public abstract record AgentEffect
{
    private AgentEffect()
    {
    }

    public sealed record Remember(AgentMemory Memory) : AgentEffect;

    /// <summary>Answered by <see cref="AgentEvent.RunsListed"/> or <see cref="AgentEvent.DriverFailed"/>.</summary>
    public sealed record ListRuns : AgentEffect;

    /// <summary>Reads what the order is configured with, from now on: answered by <see cref="AgentEvent.Configured"/> now and after each change.</summary>
    public sealed record Configure(Assignment Assignment) : AgentEffect;

    /// <summary>Fetches, unpacks and prepares what is missing; answered by <see cref="AgentEvent.VersionMade"/> or <see cref="AgentEvent.VersionFailed"/>.</summary>
    public sealed record MakeVersion(VersionKey Key, ComponentSpec Spec, Configuration Configuration) : AgentEffect;

    /// <summary>The unpacked versions that are needed; others may be deleted. Running ones are named by their numbers.</summary>
    public sealed record KeepVersions(IReadOnlyList<VersionKey> Needed, IReadOnlyList<(string Component, long Version)> Running) : AgentEffect;

    /// <summary>Answered by <see cref="AgentEvent.FolderMade"/> or <see cref="AgentEvent.FolderFailed"/>.</summary>
    public sealed record MakeFolder(Assignment Assignment) : AgentEffect;

    /// <summary>The instance is no longer this node's. Its scratch folder is deleted; a home stays and is mentioned in the log.</summary>
    /// <param name="IsLast">False for a part that goes while others of its instance stay, with the folder that they share.</param>
    public sealed record CleanUp(InstanceId Instance, bool IsLast = true) : AgentEffect;

    /// <summary>Answered by <see cref="AgentEvent.Started"/> or <see cref="AgentEvent.StartFailed"/>.</summary>
    public sealed record Start(StartOrder Order) : AgentEffect;

    /// <summary>Stops a run. Its end arrives as <see cref="AgentEvent.RunEnded"/>, and a failed call as <see cref="AgentEvent.DriverFailed"/>.</summary>
    public sealed record Stop(InstanceId Instance, long Run, StopPolicy Policy) : AgentEffect;

    /// <summary>Tells the driver how to stop the run if it has to.</summary>
    public sealed record SetStop(InstanceId Instance, long Run, StopPolicy Policy) : AgentEffect;

    public sealed record SetLease(InstanceId Instance, long Run, long LeaseEndBootMs) : AgentEffect;

    /// <summary>Shortens a lease to what is granted now, because a planned stop is over. The next listing shows the result.</summary>
    public sealed record ShortenLease(InstanceId Instance, long Run, long LeaseEndBootMs) : AgentEffect;

    public sealed record Forget(InstanceId Instance, long Run) : AgentEffect;

    /// <summary>Starts the checks of this run. Their changes arrive as <see cref="AgentEvent.CheckTurned"/>.</summary>
    public sealed record Watch(DriverInstance Run, Assignment Assignment, Configuration Configuration) : AgentEffect;

    /// <summary>Tells a run that files have changed, by the signals and commands that they ask for; answered by <see cref="AgentEvent.Told"/>.</summary>
    public sealed record Tell(DriverInstance Run, Assignment Assignment, Configuration Configuration, IReadOnlyList<FileSpec> Changed) : AgentEffect;

    /// <summary>Verifies the version of this run; answered by <see cref="AgentEvent.Verified"/>.</summary>
    public sealed record Verify(DriverInstance Run, Assignment Assignment, Configuration Configuration) : AgentEffect;

    /// <summary>Lets a run delete the data of people who have left the instance; answered by <see cref="AgentEvent.FormerUsersDeleted"/>.</summary>
    public sealed record DeleteFormerUsers(DriverInstance Run, Assignment Assignment) : AgentEffect;

    /// <summary>Runs the thaw hook; answered by <see cref="AgentEvent.Thawed"/>.</summary>
    public sealed record Thaw(DriverInstance Run, Assignment Assignment) : AgentEffect;

    /// <summary>Lets a copy that does not run take its data from its primary; answered by <see cref="AgentEvent.RoleTaken"/>.</summary>
    public sealed record Follow(Assignment Assignment, string Mark) : AgentEffect;

    /// <summary>Tells a run its new role or its new primary; answered by <see cref="AgentEvent.RoleTaken"/>.</summary>
    /// <param name="LeaseEndBootMs">When the run must end from now on unless its lease is renewed. It is set before the run takes writes.</param>
    public sealed record ChangeRole(DriverInstance Run, Assignment Assignment, string Mark, long LeaseEndBootMs) : AgentEffect;

    /// <summary>Counts, for people, a run that ended though nobody had asked for it. A restarted daemon may count the same run again.</summary>
    /// <param name="How">It ended.</param>
    public sealed record CountRestart(InstanceId Instance, long Run, string How) : AgentEffect;

    public sealed record Unwatch(InstanceId Instance, long Run) : AgentEffect;

    /// <summary>Sends a report to the leader; answered by <see cref="AgentEvent.ReportAnswered"/> or <see cref="AgentEvent.ReportFailed"/>.</summary>
    public sealed record Report(AgentReport Message, int PatienceMs) : AgentEffect;

    /// <summary>A fault of this program holds up one instance; the others go on.</summary>
    public sealed record Fault(InstanceId Instance, Exception Failure) : AgentEffect;

    /// <summary>Writes to the daemon's log what the agent did and why, or what is wrong.</summary>
    public sealed record Say(bool Warning, string Message) : AgentEffect;
}
