using Pryv.V1;
using Pryvd.Model.Alerts;
using Pryvd.Summaries;
using static Pryvd.Cli.Formatting.StatusVerdict;

namespace Pryvd.Cli.Formatting;

/// <summary>Prints the status: whether the cluster is safe, what is not and what to do about it, and then the details.</summary>
internal sealed class StatusPage(Terminal terminal)
{
    private const int MaxProjects = 20;

    /// <param name="projects">Null if they could not be read.</param>
    public void Print(StatusReply status, ListComponentsReply? projects, bool isVerbose)
    {
        var verdict = new StatusVerdict(status, projects);
        Headline(verdict.Line, verdict.Worst);
        NodeProblem(status);
        if (status.State == "new")
        {
            NotInACluster(status);
            return;
        }

        Findings("NOT SERVING", Rank.Outage, verdict);
        Findings("CRITICAL", Rank.Critical, verdict);
        Findings("WARNINGS", Rank.Warning, verdict);
        Findings("NOT CHECKED", Rank.Unchecked, verdict);
        Findings("NOTICES", Rank.Info, verdict);
        Ended(status);
        Projects(projects?.Components ?? []);
        Details(status);
        Members(status);
        if (isVerbose)
        {
            Line("");
            new RaftPage(terminal).Print(status);
        }
    }

    public static string FieldLine(string name, string value) => $"{name, -10}{Visible.Sanitize(value)}";

    private void NodeProblem(StatusReply status)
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

    /// <summary>The daemon has limited the number of alerts.</summary>
    private void Findings(string title, Rank rank, StatusVerdict verdict)
    {
        var findings = verdict.FindingsOf(rank);
        if (findings.Count == 0)
        {
            return;
        }

        Line("");
        Headline(title, rank);
        var omitted = findings.Where(finding => finding.Name != "").Skip(MaxProjects).ToList();
        foreach (var finding in findings.Except(omitted))
        {
            Line("  " + Visible.Sanitize(finding.Text));
            foreach (var line in AlertText.Details(finding.Alert ?? new(), terminal.Zone))
            {
                Line("    " + Visible.Sanitize(line));
            }
        }

        if (omitted.Count > 0)
        {
            Line($"  {omitted.Count} more; 'pryvd component list' shows all projects.");
        }
    }

    private void NotInACluster(StatusReply status)
    {
        Line($"This node is not in a cluster yet (pryvd {status.Version}).");
        Line("  A new cluster:        pryvd init --cluster NAME");
        Line("  An existing cluster:  pryvd join PEER --token-file FILE   ('pryvd token create' on a member creates the token)");
    }

    private void Projects(IReadOnlyList<Component> projects)
    {
        if (projects.Count == 0)
        {
            return;
        }

        Line("");
        var table = new TextTable("PROJECT", "STATE", "HEALTHY", "NODES", "DATA");
        var shown = projects.OrderBy(item => !Levels.IsProblem(ProjectSummaries.Read(item).Level)).Take(MaxProjects);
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
        if (projects.Count > MaxProjects)
        {
            Line("There are more projects; 'pryvd ps' shows all.");
        }
    }

    private void Details(StatusReply status)
    {
        Line("");
        Field("cluster", $"{status.Cluster} ({status.ClusterId})");
        Field("node", $"{status.Node}, {Or(status.Role, "no role yet")}, {status.State} (pryvd {status.Version})");
        var leader = status.Leader == status.Node ? $"{status.Leader} (this node)" : status.Leader;
        Field("leader", status.Leader == "" ? "none known" : leader);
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

    private void Members(StatusReply status)
    {
        if (status.Members.Count == 0)
        {
            return;
        }

        Line("");
        var table = new TextTable("MEMBER", "ROLE", "STATE", "ADDRESS", "DATACENTER");
        foreach (var member in status.Members)
        {
            // Without a quorum the cluster cannot record state changes, so the recorded state of an unreachable member is
            // outdated.
            var state = status.Quorum || member.Problem == "" ? member.State : "unknown";
            table.Row(member.Name, member.Role, state, member.Address, Or(member.Datacenter, "-"));
        }

        table.Print(terminal);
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

    private void Field(string name, string value) => Line(FieldLine(name, value));

    private void Alarm(string text) => Headline(text, Rank.Critical);

    private void Headline(string text, Rank rank)
    {
        var visible = Visible.Sanitize(text);
        var colour = rank switch
        {
            Rank.Outage or Rank.Critical => "1;31",
            Rank.Warning or Rank.Unchecked => "1;33",
            _ => "1",
        };
        terminal.Screen.WriteLine(terminal.Colours ? $"\u001b[{colour}m{visible}\u001b[0m" : visible);
    }

    private void Line(string text) => terminal.Out.WriteLine(text);

    private static string Or(string text, string other) => text == "" ? other : text;
}
