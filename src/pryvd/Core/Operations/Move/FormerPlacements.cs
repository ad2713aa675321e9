using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Remembers in the job of a move or a failover how a compose project ran on the node that it has left. Its stopped containers stay
/// there with their own files, and start again if the project returns with the same ports.
/// </summary>
internal static class FormerPlacements
{
    private const long RetentionMs = 7L * SpecLimits.DayMs;

    private static readonly JobField<bool> HasLeft = JobField.Flag("has_left");

    /// <summary>Each port as NAME=NUMBER.</summary>
    private static readonly JobField<IReadOnlyList<string>> Ports = JobField.List("left_ports");

    /// <summary>Returns the job for the log entry that gives the instance to another node.</summary>
    public static Job Record(Job job, Assignment leaving) =>
        leaving.Spec.Parts.Count == 0
            ? job
            : job.With(HasLeft, true).With(Ports, [.. leaving.AllPorts.Select(port => $"{port.Key}={port.Value}")]);

    /// <summary>Whether the instance's containers may outlast its placement. A replica's role is part of its container.</summary>
    public static bool KeepsContainers(ClusterState state, Assignment assignment) =>
        assignment is { Role: InstanceRole.Alone, Spec.Kind: Model.Projects.MemberKind.Main }
        && Upgrades.IsComposeProject(state, assignment.Instance.Component);

    /// <summary>Whether the instance has left the node within the last week, as far as the retained jobs tell.</summary>
    public static bool IsRecent(ClusterState state, InstanceId instance, NodeId node) => Find(state, instance, node) is not null;

    /// <summary>Returns the ports that the instance has recently had on the node.</summary>
    public static IEnumerable<KeyValuePair<string, int>> PortsOn(ClusterState state, InstanceId instance, NodeId node) =>
        from port in Find(state, instance, node)?.Get(Ports) ?? []
        let fields = port.Split('=')
        select KeyValuePair.Create(fields[0], int.Parse(fields[1], CultureInfo.InvariantCulture));

    /// <summary>Returns the end of a job's last message, which is empty unless containers stay behind.</summary>
    public static string DescribeContainers(ClusterState state, Job job, Assignment moved) =>
        KeepsContainers(state, moved)
            ? $". Files outside the volumes stay in the stopped containers on {job.Get(Job.From)} for up to a week"
            : "";

    private static Job? Find(ClusterState state, InstanceId instance, NodeId node)
    {
        var (subject, name) = (JobRules.SubjectOf(instance), state.Nodes.Find(node)?.Name);
        return state.Jobs.Values.LastOrDefault(job =>
            job.Get(HasLeft)
            && job.Get(Job.From) == name
            && job.Subjects[0] == subject
            && state.TimeMs - state.PastMs(job.ChangedMs) < RetentionMs
        );
    }
}
