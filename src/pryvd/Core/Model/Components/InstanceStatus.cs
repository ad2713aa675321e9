using Pryv.Consensus;

namespace Pryvd.Model.Components;

/// <summary>The state of an instance, as last reported by its node. Only changes of state are replicated.</summary>
public enum InstanceState
{
    /// <summary>The node has not acted on the assignment yet, or no status is recorded.</summary>
    Pending,
    Fetching,
    Preparing,

    /// <summary>The instance is running but has not been healthy yet.</summary>
    Starting,
    Healthy,
    Unhealthy,

    /// <summary>The instance exited and will be restarted after a delay.</summary>
    Backoff,

    /// <summary>The instance is waiting for a restart, and has crashed so often that an operator should investigate.</summary>
    CrashLoop,

    /// <summary>The node could not run the instance as assigned. It retries a limited number of times.</summary>
    Failed,
    Stopped,

    /// <summary>The instance was killed because its lease expired. It restarts when it gets a new lease.</summary>
    Fenced,

    /// <summary>
    /// The instance's data counts as lost, because the file that identifies its data folder (the marker file) is missing. An
    /// operator must decide how to continue.
    /// </summary>
    DataLost,

    /// <summary>A run-once instance has used up the retries that its component file allows and will not be restarted.</summary>
    GaveUp,
}

/// <summary>
/// The status that a node reported for an instance. It is valid only for one generation (fencing token) of the instance.
/// </summary>
/// <param name="Node">The node that reported the status.</param>
/// <param name="Detail">Tells operators what happened, where and why, in at most 500 characters. It never contains the
/// component's output.</param>
/// <param name="SpecVersion">The version that is running or failed to start (<see cref="Assignment.RunVersion"/>).</param>
/// <param name="Restart">The value of <see cref="Assignment.Restart"/> that the node has acted on.</param>
public sealed record InstanceStatus(
    InstanceId Instance,
    NodeId Node,
    long Generation,
    long SpecVersion,
    long Restart,
    InstanceState State,
    string Detail,
    long SinceMs,
    LogIndex Changed
)
{
    /// <summary>
    /// The machine-readable code that the node reported with the status text. Old rows have none.
    /// </summary>
    public StatusReason ReportedNote { get; init; }

    public ServedPorts Served { get; init; } = ServedPorts.None;

    /// <summary>
    /// The instance's services that have failed and are not retried, separated by spaces. Empty in old rows.
    /// </summary>
    public string FailedParts { get; init; } = "";

    /// <summary>
    /// Returns the port number on which the named port currently serves requests, or null if it is not serving.
    /// </summary>
    /// <param name="assignment">The assignment of the whole instance, not of one of its services (parts).</param>
    public int? ServedPort(Assignment assignment, string port)
    {
        if (!assignment.Wanted || IsOfStoppedPart(assignment, port))
        {
            return null;
        }

        return Served.Find(port)
            ?? (State == InstanceState.Healthy && assignment.Ports.TryGetValue(port, out var number) ? number : null);
    }

    public StatusReason Reason => ReportedNote == StatusReason.None ? LegacyStatusText.Decode(Detail) : ReportedNote;

    /// <summary>
    /// If this is the status of one service (part) of an instance, the status of the whole instance. Otherwise null.
    /// </summary>
    public InstanceStatus? Parent { get; init; }

    private static bool IsOfStoppedPart(Assignment assignment, string port) =>
        assignment.StoppedParts.Count > 0
        && assignment.Spec.Ports.Any(item => item.Name == port.Split('/')[0] && assignment.IsStopped(item.Part));
}
