using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Node = Pryvd.Model.Node;

namespace Pryvd.Summaries;

/// <summary>Decides how an instance is doing. The texts continue a sentence that begins with the instance's name.</summary>
internal static class InstanceSummaries
{
    public const string LastRunFailed = "last run failed";

    /// <param name="shown">The instance as the API shows it.</param>
    public static StateSummary Create(ClusterState state, Assignment assignment, Instance shown)
    {
        var node = state.Nodes.Find(assignment.Node);
        if (shown is { State: "unknown", Wanted: true } && node is { IsUnresponsive: true })
        {
            return node.State == NodeState.Dead
                ? Levels.Create(
                    Levels.Bad,
                    "down",
                    $"is down, because {node.Name} is dead. {Outlook(state, assignment)}".TrimEnd()
                )
                : Levels.Create(Levels.Warning, "unreachable", $"cannot be reached, because {node.Name} does not answer.");
        }

        var summary = Create(shown);
        return summary.Level is Levels.Busy or Levels.Idle && FailoverJob.IsUnderWay(state, assignment)
            ? Levels.Create(Levels.Bad, "failing over", $"is down and failing over. It is {shown.State} on {shown.Node}.")
            : summary;
    }

    /// <summary>Judges by the reported state alone.</summary>
    public static StateSummary Create(Instance shown)
    {
        if (shown is { State: "scheduled", Runs: [{ Failure.Length: > 0 } last, ..] })
        {
            return Levels.Create(Levels.Bad, LastRunFailed, Sentence.WithPeriod($"failed in its last run: {last.Failure}"));
        }

        if (shown is { State: "pending", Node: "" })
        {
            return Levels.Create(Levels.Warning, shown.State, "has no node yet.");
        }

        var (level, word) = (Levels.ForState(shown.State), shown.State.Replace('_', ' '));
        var condition = shown.State switch
        {
            "backoff" => "waits for its next start",
            "crash_loop" => "is in a crash loop",
            "gave_up" => "is not restarted any more",
            "failed" => "has failed",
            "data_lost" => $"has lost its data on {shown.Node}",
            "unknown" => "is in an unknown state",
            _ => $"is {word}",
        };
        var text = Sentence.WithPeriod(shown.Detail.Length > 0 ? $"{condition}: {shown.Detail}" : condition);
        return Levels.Create(level, word, level == Levels.Good ? "" : text);
    }

    public static bool CanFailOver(ClusterState state, Assignment assignment) =>
        assignment.Wanted
        && state.Nodes.Find(assignment.Node) is { State: NodeState.Dead }
        && UsableStandbyOf(state, assignment) is { } standby
        && MachineNeeds.FindUnmet(state, assignment, standby) is null;

    private static Node? UsableStandbyOf(ClusterState state, Assignment assignment) =>
        LostHome.StandbyNodeOf(state, assignment) is { State: not NodeState.Dead } node ? node : null;

    /// <summary>Says what happens next to an instance on a dead node. The node's alert has the conditions and the commands.</summary>
    private static string Outlook(ClusterState state, Assignment assignment)
    {
        if (assignment.Role == InstanceRole.Follower || assignment.Spec.OnEachNode)
        {
            return "";
        }

        var copies = state.Running.Assignments.CopiesOf(assignment.Instance);
        if (copies.Any(copy => copy.Role == InstanceRole.Follower && Planning.Succession.IsAvailable(state, copy)))
        {
            return "It waits for the failover to a follower.";
        }

        if (UsableStandbyOf(state, assignment) is not { } standby)
        {
            return assignment.Spec is { Home: HomePolicy.Anywhere, MayRunElsewhere: true }
                ? "It waits for another node."
                : "It cannot run until that node is back.";
        }

        if (FailoverJob.IsUnderWay(state, assignment))
        {
            return $"It is failing over to its standby on {standby.Name}.";
        }

        if (MachineNeeds.FindUnmet(state, assignment, standby) is { } need)
        {
            return $"It needs {need.Text} of that machine, and waits for it. {standby.Name} has a copy of its volumes.";
        }

        return assignment.Spec.Home == HomePolicy.Standby
            ? $"It waits for the failover to its standby on {standby.Name}."
            : $"It has a standby on {standby.Name}, but does not fail over by itself.";
    }
}
