using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Alerts;
using Pryvd.Summaries;

namespace Pryvd.Cli.Formatting;

/// <summary>Prints the status: first what is wrong and what to do, then the details.</summary>
internal sealed class StatusPage(Terminal terminal)
{
    private const int MaxProjects = 20;

    public void Print(StatusReply status, ListComponentsReply projects)
    {
        Verdict(status);
        var critical = status.Needs.Where(AlertText.IsCritical).Select(alert => alert.Text).Except(status.Outages).ToList();
        Urgent("NOT SERVING", status.Outages, status);
        Urgent("CRITICAL NOTICES", critical, status);
        switch (status.State)
        {
            case "new":
                NotInACluster(status);
                break;
            default:
                Projects(projects);
                Details(status);
                Members(status);
                Timing(status.Timing);
                break;
        }

        Notices([.. status.Notices.Except(status.Outages).Except(critical)], status);
        Ended(status);
    }

    private void Verdict(StatusReply status)
    {
        if (status.State == "stopped" || (status.Problem != "" && status.State != "joining"))
        {
            Alarm(
                $"STOPPED  {(status.Problem == "" ? "this node has stopped participating in the cluster; see 'journalctl -u pryvd'" : status.Problem)}"
            );
        }
        else if (status.State == "joining")
        {
            Line(
                $"JOINING  this node is not a full member yet; it does not count for the quorum. {Visible.Sanitize(status.Problem)}"
            );
        }
        else if (status.Denial != "")
        {
            Alarm($"REFUSED  the cluster no longer accepts this node. {status.Denial}");
        }
        else if (status.CutOff != "")
        {
            Alarm($"CUT OFF  {status.CutOff}");
        }
        else if (status.State != "new" && !status.Quorum)
        {
            Alarm(
                $"NO QUORUM  nothing can be written, and plain reads fail; --stale reads work. {ClusterWarning.EffectOfLostQuorum}"
            );
            foreach (var member in status.Members.Where(member => member.Problem != ""))
            {
                Line($"  {member.Name} cannot be reached: {Visible.Sanitize(member.Problem)}");
            }

            if (status.WaitsFor != "")
            {
                Line($"  {Visible.Sanitize(status.WaitsFor)}");
                Line("  No data is lost: the cluster resumes automatically when the problem is fixed.");
                return;
            }

            if (!LostQuorum.MayNeedRecovery(status))
            {
                Line("  This node has no copy of the log. Check its network, and run 'pryvd status' on a voter.");
                return;
            }

            if (status.Members.Count == 2)
            {
                Line("  Start the other machine again. If it is lost, switch it off, and run 'pryvd failover PROJECT'.");
                return;
            }

            Line("  Start the missing members again. Only if a majority is permanently lost, run 'pryvd raft recover' on the");
            Line("  surviving node with the newest log (the command shows the node's last log entry and asks for confirmation).");
        }
        else if (status.State != "new" && status.Leader == "")
        {
            Alarm("NO LEADER  an election is in progress; if this persists, the members cannot reach each other.");
        }
    }

    private void Urgent(string title, IReadOnlyList<string> texts, StatusReply status)
    {
        if (texts.Count == 0)
        {
            return;
        }

        Alarm(title);
        foreach (var text in texts)
        {
            Alert("  ", text, status);
        }

        Line("");
    }

    /// <summary>Prints an alert with its details.</summary>
    private void Alert(string prefix, string text, StatusReply status)
    {
        Line(prefix + Visible.Sanitize(text));
        foreach (var line in AlertText.Details(status.Needs.FirstOrDefault(alert => alert.Text == text) ?? new(), terminal.Zone))
        {
            Line("    " + Visible.Sanitize(line));
        }
    }

    private void NotInACluster(StatusReply status)
    {
        Line($"This node is not in a cluster yet (pryvd {status.Version}).");
        Line("  A new cluster:        pryvd init --cluster NAME");
        Line("  An existing cluster:  pryvd join PEER --token-file FILE   ('pryvd token create' on a member creates the token)");
    }

    private void Projects(ListComponentsReply list)
    {
        if (list.Components.Count == 0)
        {
            return;
        }

        var table = new TextTable("PROJECT", "STATE", "HEALTHY", "NODES", "DATA");
        var shown = list
            .Components.OrderBy(item => !Levels.IsProblem(ProjectSummaries.Read(item).Level))
            .Take(MaxProjects)
            .ToList();
        foreach (var project in shown)
        {
            table.Row(
                project.Name,
                ComponentFormatter.StateWithUpdate(project),
                ComponentFormatter.Healthy(project),
                ComponentFormatter.Nodes(project),
                DataSafetyText.Summary(project.Safety, terminal.Clock.GetUtcNow())
            );
        }

        table.Print(terminal);
        foreach (var problem in ComponentFormatter.Problems(shown))
        {
            Line(Visible.Sanitize(problem));
        }

        if (list.Components.Count > MaxProjects || list.NextPageToken.Length > 0)
        {
            Line("There are more projects; 'pryvd component list' shows all.");
        }

        if (list.Info is { Stale: true })
        {
            Line("These are the last states that this node knows.");
        }

        Line("");
    }

    private void Details(StatusReply status)
    {
        Field("cluster", $"{status.Cluster} ({status.ClusterId})");
        Field("node", $"{status.Node}, {Or(status.Role, "no role yet")}, {status.State} (pryvd {status.Version})");
        Field("quorum", status.Quorum ? "yes" : "NO");
        var leader = status.Leader == status.Node ? $"{status.Leader} (this node)" : status.Leader;
        Field("leader", status.Leader == "" ? "none known" : leader);
        Field("term", $"{status.Term}, epoch {status.Epoch}, cluster version {status.ClusterVersion}");
        Field("index", Index(status));
        if (status.Upstream is { } upstream)
        {
            Field(
                "upstream",
                upstream.Name == ""
                    ? "NONE"
                    : $"{upstream.Name} at {upstream.Address}, {(upstream.Depth == 1 ? "a member" : $"{upstream.Depth} hops from a member")}"
            );
        }

        if (status.Backups.Length > 0)
        {
            Field("backups", status.Backups);
        }

        if (MaintenanceText.Summary(status.Maintenance, terminal.Zone) is { } maintenance)
        {
            Field("updates", maintenance);
        }

        if (status.Observers > 0)
        {
            Field("observers", $"{status.Observers}, in addition to the members below; see 'pryvd node list'");
        }
    }

    private static string Index(StatusReply status)
    {
        var behind = status.CommitIndex - status.AppliedIndex;
        return behind <= 0
            ? $"{status.AppliedIndex}, all committed entries are applied"
            : $"{status.AppliedIndex} applied of {status.CommitIndex} committed, {behind} to go";
    }

    private void Members(StatusReply status)
    {
        if (status.Members.Count == 0)
        {
            return;
        }

        Line("");
        var table = new TextTable("", "MEMBER", "ROLE", "STATE", "ADDRESS", "LAST SEEN", "BEHIND", "DATACENTER");
        foreach (var member in status.Members)
        {
            // Without a quorum the cluster cannot record state changes, so the recorded state of an unreachable member is
            // outdated.
            var state = status.Quorum || member.Problem == "" ? member.State : "unknown";
            table.Row(
                member.Leader ? "*" : "",
                member.Name,
                member.Role,
                state,
                member.Address,
                LastContact(member),
                Behind(member, status.CommitIndex),
                Or(member.Datacenter, "-")
            );
        }

        table.Print(terminal);
        Line("* leader; the LAST SEEN and BEHIND columns are available only on the leader");
    }

    private static string LastContact(Member member) =>
        member.LastContactMs switch
        {
            _ when member.Leader => "-",
            < 0 => "?",
            var milliseconds => $"{DurationText.Format(TimeSpan.FromMilliseconds(milliseconds))} ago",
        };

    private static string Behind(Member member, long commitIndex) =>
        member.MatchIndex < 0 ? "?" : $"{Math.Max(0, commitIndex - member.MatchIndex)}";

    private void Timing(Timing? timing)
    {
        if (timing is null || timing.ElectionMinMs == 0)
        {
            return;
        }

        Line("");
        Field("timing", $"heartbeat {timing.HeartbeatMs} ms, election {timing.ElectionMinMs} to {timing.ElectionMaxMs} ms");
        Field("measured", $"round trip {Measured(timing.MeasuredRoundTripP99Ms)}, flush {Measured(timing.MeasuredFlushP99Ms)}");
    }

    private static string Measured(int milliseconds) => milliseconds == 0 ? "not yet" : $"p99 {milliseconds} ms";

    private void Notices(IReadOnlyList<string> texts, StatusReply status)
    {
        if (texts.Count > 0)
        {
            Line("\nNOTICES");
        }

        foreach (var text in texts)
        {
            Alert("  ! ", text, status);
        }
    }

    private void Ended(StatusReply status)
    {
        if (status.Ended.Count == 0)
        {
            return;
        }

        Line("\nENDED RECENTLY");
        foreach (var incident in status.Ended)
        {
            var text =
                incident.Code == AlertCode.FailedOver.Name
                    ? $"{Times.Local(incident.SinceMs, terminal.Zone)}: {incident.Text} {incident.Effect}"
                    : $"{AlertText.Name(incident)}: {incident.Code}, {AlertText.Period(incident, terminal.Zone)}";
            Line(Visible.Sanitize($"  {text}"));
        }

        Line("  'pryvd alert list --all' shows the details, and 'pryvd alert acknowledge --all' clears this list.");
    }

    private void Field(string name, string value) => Line($"{name, -10}{Visible.Sanitize(value)}");

    private void Alarm(string text)
    {
        var visible = Visible.Sanitize(text);
        terminal.Screen.WriteLine(terminal.Colours ? $"\u001b[1;31m{visible}\u001b[0m" : visible);
    }

    private void Line(string text) => terminal.Out.WriteLine(text);

    private static string Or(string text, string other) => text == "" ? other : text;
}
