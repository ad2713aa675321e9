using Pryv.V1;
using Pryvd.Health;
using Pryvd.Model;

namespace Pryvd.Summaries;

/// <summary>Says what a project's standbys have, and what the loss of its machine would cost.</summary>
/// <param name="nowMs">The cluster time.</param>
/// <param name="stateAgeMs">How long ago the state was known to be current: 0 if it is, and negative if that is not known.</param>
internal sealed class SafetySummaries(ClusterState state, long nowMs, long stateAgeMs)
{
    private const string InSync = "in sync";

    public void AddTo(Component project)
    {
        var standbys = project.Instances.Select(instance => instance.Standby).OfType<Standby>().ToList();
        standbys.ForEach(standby => standby.Summary = Summarize(standby));
        if (project.Safety is { } safety)
        {
            var silentMs = safety.InSync ? standbys.Select(standby => standby.SilentMs).DefaultIfEmpty().Max() : 0;
            safety.AgeMs = Math.Max(stateAgeMs, silentMs);
            var isDue = nowMs - safety.BackupMs > Operations.FrequentBackupSchedule.Interval.TotalMilliseconds;
            var isNodeSilent = state.Nodes.Active.Any(node => node.IsUnresponsive);
            safety.BackupMayBeNewer = safety.BackupMs > 0 && (stateAgeMs != 0 || (isDue && isNodeSilent));
            safety.Summary = Summarize(project, safety);
            if (safety.InSync || safety.Copy == "replica")
            {
                AddAge(safety.Summary, silentMs);
            }
        }
    }

    private StateSummary Summarize(Standby standby)
    {
        if (state.Nodes.FindActive(standby.Node) is not { IsUnresponsive: false })
        {
            return Levels.Create(Levels.Bad, "not in sync", $"{standby.Node} does not answer.");
        }

        if (standby.Replaced)
        {
            return Levels.Create(Levels.Warning, "not in sync", "It has the data from before a restore or rollback.");
        }

        if (standby.InSync)
        {
            var summary = Levels.Create(Levels.Good, InSync);
            AddAge(summary, standby.SilentMs);
            return summary;
        }

        var problem = standby.Problem.Length > 0 ? Sentence.WithPeriod(standby.Problem) : "";
        var age = standby.MomentMs > 0 ? $"{Age.Format(nowMs - standby.MomentMs)} old" : "of unknown age";
        return standby.Mirrored
            ? Levels.Create(Levels.Warning, "not in sync", problem)
            : Levels.Create(problem.Length == 0 && standby.MomentMs > 0 ? Levels.Good : Levels.Warning, age, problem);
    }

    private StateSummary Summarize(Component project, DataSafety safety)
    {
        var isDown = project.Instances.Any(instance => instance is { Summary.State: "down", Role: not "follower" });
        var hasOnlyReplicas =
            project.Instances.Any(instance => instance.Role == "follower")
            && project.Instances.All(instance => instance.Role != "" || instance.Home == "anywhere");
        var bound = safety is { Copy: "backup", BackupMayBeNewer: true } ? "At most the" : "The";
        var atRisk = $"{bound} writes of the last {Age.Format(nowMs - safety.CopyMs)} would be lost.";
        var (level, text) = safety.Copy switch
        {
            "none" when hasOnlyReplicas => (Levels.Bad, "No follower is in sync at the moment, and there is no backup."),
            "none" => (Levels.Bad, "All its data would be lost: there is no usable copy on another machine."),
            "unknown" => (Levels.Warning, "Only the leader knows the age of the standby."),
            "replica" when safety.Risks.Count > 0 => (Levels.Good, "A replica has all writes that have reached it."),
            "replica" => (Levels.Good, "A replica takes over, with all writes that have reached it."),
            _ when safety.InSync => (Levels.Good, "The standby has every flushed write."),
            _ => (safety.StandbyMs > 0 ? Levels.Good : Levels.Warning, atRisk),
        };
        var isWeakened = level == Levels.Good && (isDown || safety.Risks.Count > 0);
        return Levels.Create(isWeakened ? Levels.Warning : level, safety.Copy, text);
    }

    /// <summary>A node's silence is no warning while its next report is not overdue.</summary>
    private void AddAge(StateSummary summary, long silentMs)
    {
        var ageMs = Math.Max(stateAgeMs, silentMs);
        if (stateAgeMs >= 0 && ageMs <= ProjectSummaries.MaxUnstatedAgeMs)
        {
            return;
        }

        var when = stateAgeMs < 0 ? "at an unknown time" : $"{Age.Format(ageMs)} ago";
        summary.Text = $"{summary.Text} This was last confirmed {when}.".TrimStart();
        if (stateAgeMs < 0 || stateAgeMs > silentMs || silentMs > HealthTiming.From(state).Suspect.TotalMilliseconds)
        {
            summary.Level = Levels.Warning;
            summary.State = summary.State == InSync ? "not confirmed" : summary.State;
        }
    }
}
