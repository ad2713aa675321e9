using Pryv.V1;
using Pryvd.Summaries;

namespace Pryvd.Cli.Formatting;

/// <summary>Decides whether the cluster is safe, from a node's status and the projects. The worst finding decides.</summary>
internal sealed class StatusVerdict
{
    private readonly StatusReply _status;
    private readonly ListComponentsReply? _projects;
    private readonly List<Finding> _findings = [];

    /// <param name="projects">Null if they could not be read.</param>
    public StatusVerdict(StatusReply status, ListComponentsReply? projects)
    {
        (_status, _projects) = (status, projects);
        _findings.AddRange(status.Notices.Select(FromAlert));
        if (status.Quorum)
        {
            _findings.AddRange(
                from member in status.Members
                where member.Problem != ""
                select new Finding(Rank.Warning, $"{member.Name} cannot be reached: {member.Problem}", "unreachable", member.Name)
            );
        }

        if (projects is null && status.State == "running")
        {
            _findings.Add(
                new(
                    Rank.Unchecked,
                    "The projects could not be read. 'pryvd component list' says why.",
                    "not checked",
                    "the projects"
                )
            );
        }

        if (projects?.Info is { Stale: true })
        {
            _findings.Add(
                new(Rank.Unchecked, "The projects are shown as this node knew them last.", "not checked", "the projects")
            );
        }

        _findings.AddRange(Projects.SelectMany(project => new[] { FromState(project), FromData(project) }).OfType<Finding>());
    }

    /// <summary>The ranks of findings, the worst first.</summary>
    public enum Rank
    {
        Outage,
        Critical,
        Warning,
        Unchecked,
        Info,
    }

    /// <summary>The rank of the worst finding. <see cref="Rank.Info"/> means that the cluster is safe.</summary>
    public Rank Worst => NodeProblem?.Rank ?? _findings.Select(finding => finding.Rank).Append(Rank.Info).Min();

    public string Line =>
        Worst switch
        {
            Rank.Outage or Rank.Critical => $"NOT SAFE  {Reasons()}",
            Rank.Warning => $"AT RISK  {Reasons()}",
            Rank.Unchecked => $"UNKNOWN  {Reasons()}",
            _ => $"SAFE  {Checked()}",
        };

    private IEnumerable<Component> Projects => _projects?.Components ?? [];

    /// <summary>A node that does not work with its cluster knows too little for any other verdict.</summary>
    private (Rank Rank, string Text)? NodeProblem =>
        _status switch
        {
            { State: "new" } => (Rank.Unchecked, "this node is not in a cluster"),
            { State: "joining" } => (Rank.Unchecked, "this node is still joining its cluster"),
            { State: not "running" } or { Problem.Length: > 0 } => (Rank.Critical, "this node has stopped"),
            { Denial.Length: > 0 } => (Rank.Critical, "the cluster refuses this node"),
            { CutOff.Length: > 0 } => (Rank.Critical, "this node is cut off from its cluster"),
            { Quorum: false } or { Leader: "" } => (Rank.Critical, "this node reaches no leader"),
            _ => null,
        };

    public List<Finding> FindingsOf(Rank rank) => _findings.FindAll(finding => finding.Rank == rank);

    private string Reasons()
    {
        if (NodeProblem is { } problem)
        {
            return problem.Text;
        }

        var groups = _findings.Where(finding => finding.Rank != Rank.Info).OrderBy(finding => finding.Rank);
        return string.Join("; ", groups.GroupBy(finding => finding.Topic, finding => finding.Name).Select(Describe));

        static string Describe(IGrouping<string, string> names) =>
            names.Contains("")
                ? $"{names.Count()} {names.Key}{(names.Count() == 1 ? "" : "s")}"
                : $"{names.Key}: {Lines.Names([.. names.Distinct()])}";
    }

    private string Checked()
    {
        var states = Projects
            .CountBy(project => ProjectSummaries.Read(project).State)
            .Select(state => $"{state.Value} {state.Key}");
        var projects = Projects.Any() ? $"projects: {string.Join(", ", states)}" : "no projects";
        var data = Projects.Any(project => project.Safety is not null) ? "; their data has a copy on another machine" : "";
        return $"no alerts; {projects}{data}";
    }

    private Finding FromAlert(string text)
    {
        var alert = _status.Needs.FirstOrDefault(need => need.Text == text);
        var (rank, topic) = alert?.Severity switch
        {
            _ when _status.Outages.Contains(text) => (Rank.Outage, "outage"),
            "critical" => (Rank.Critical, "critical alert"),
            "info" => (Rank.Info, "notice"),
            _ => (Rank.Warning, "warning"),
        };
        return new Finding(rank, text, topic) { Alert = alert };
    }

    private static Finding? FromState(Component project)
    {
        var summary = ProjectSummaries.Read(project);
        Rank? rank = summary switch
        {
            { State: "unknown" } or { Level: Levels.Busy } => Rank.Unchecked,
            { Level: Levels.Good or Levels.Idle } => null,
            { Level: Levels.Warning } => Rank.Warning,
            _ => Rank.Critical,
        };
        var state = project.Update is { State: "halted" } ? "update halted" : summary.State;
        return rank is null
            ? null
            : new Finding(rank.Value, $"{project.Name}: {state}. {summary.Text}".TrimEnd(), state, project.Name);
    }

    private static Finding? FromData(Component project)
    {
        if (project.Safety is not { } safety || safety.Summary?.Level == Levels.Good)
        {
            return null;
        }

        if (safety.Summary is null || safety.Copy == "unknown")
        {
            return new Finding(
                Rank.Unchecked,
                $"{project.Name}: the age of its copy is not known.",
                "copy not checked",
                project.Name
            );
        }

        var risks = safety.Risks.Count > 0 ? $" Risks: {string.Join("; ", safety.Risks)}." : "";
        var text = $"{project.Name}, if its machine fails: {safety.Summary.Text}{risks}";
        return safety.Summary.Level == Levels.Bad
            ? new Finding(Rank.Critical, text, "no copy of the data", project.Name)
            : new Finding(Rank.Warning, text, "not fully protected", project.Name);
    }

    /// <param name="Topic">The words under which the first line counts or names the finding.</param>
    /// <param name="Name">The project or node, or empty for an alert, which is only counted.</param>
    public sealed record Finding(Rank Rank, string Text, string Topic, string Name = "")
    {
        public Need? Alert { get; init; }
    }
}
