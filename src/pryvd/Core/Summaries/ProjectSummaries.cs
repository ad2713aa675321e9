using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Projects;

namespace Pryvd.Summaries;

/// <summary>Decides how a project is doing, from the summaries of its instances and from its sites.</summary>
internal static class ProjectSummaries
{
    /// <summary>A statement that is older than this shows its age.</summary>
    public const long MaxUnstatedAgeMs = 5_000;

    private const int MaxSentences = 3;

    /// <summary>Returns the daemon's summary, or creates one for a message that has none.</summary>
    public static StateSummary Read(Component project) => project.Summary ?? Create(project);

    public static StateSummary Create(Component project)
    {
        if (project.Deleting)
        {
            return Levels.Create(Levels.Idle, "deleting");
        }

        if (project.Stopped)
        {
            return project.Instances.Any(instance => instance.State is "healthy" or "unhealthy" or "starting")
                ? Levels.Create(Levels.Busy, "stopping")
                : Levels.Create(Levels.Idle, "stopped");
        }

        if (project.Instances.Count == 0)
        {
            return Levels.Create(Levels.Idle, "no instances");
        }

        var summary = project.Instances.Any(instance => Levels.IsProblem(SummaryOf(instance).Level))
            ? WithProblems(project)
            : WithoutProblems(project);
        summary.Level = project.Update is { State: "halted" } ? Levels.Bad : summary.Level;
        return summary;
    }

    /// <summary>Without a leader, no change is recorded, so that the recorded states may be false.</summary>
    /// <param name="ageMs">The age of the recorded states, or a negative number if it is not known.</param>
    public static void MarkOutdated(Component project, long ageMs)
    {
        var when = ageMs < 0 ? "when this node last heard from one" : $"{Age.Format(ageMs)} ago";
        var text = $"The state of {project.Name} is not known without a leader. It was '{project.Summary.State}' {when}.";
        project.Summary = Levels.Create(Levels.Warning, "unknown", text);
        foreach (var summary in project.Instances.Select(item => item.Summary).Where(item => item.Level == Levels.Good))
        {
            summary.State = $"last seen {summary.State}";
        }

        var summaries = project.Instances.Select(item => item.Summary).Concat(project.Services.Select(item => item.Summary));
        foreach (var summary in summaries.Where(item => item.Level == Levels.Good))
        {
            (summary.Level, summary.Text) = (Levels.Warning, "");
        }

        foreach (var site in project.Sites)
        {
            site.ClearServed();
        }
    }

    /// <summary>Names an instance as its users know it: shop if it is the only one, and shop/db for a member with one service.</summary>
    public static string LabelOf(Component project, Instance instance)
    {
        var member = MemberOf(instance);
        if (member == project.Name)
        {
            return project.Instances.Count == 1 ? member : instance.Id;
        }

        return $"{project.Name}/{member[MemberNames.Create(project.Name, "").Length..]}";
    }

    public static StateSummary SummaryOf(Instance instance) => instance.Summary ?? InstanceSummaries.Create(instance);

    public static string MemberOf(Instance instance) => instance.Id.Split('/')[0];

    private static StateSummary WithoutProblems(Component project)
    {
        var levels = project.Instances.Select(instance => SummaryOf(instance).Level).ToHashSet();
        if (levels.Contains(Levels.Busy))
        {
            return Levels.Create(Levels.Busy, "starting", Describe(project, level => level == Levels.Busy));
        }

        if (project.StoppedServices.Count > 0)
        {
            return Levels.Create(
                Levels.Idle,
                "partly stopped",
                $"Stopped services: {string.Join(", ", project.StoppedServices)}."
            );
        }

        if (levels.Contains(Levels.Idle))
        {
            var state = levels.Contains(Levels.Good) ? "partly stopped" : "stopped";
            return Levels.Create(Levels.Idle, state, Describe(project, level => level == Levels.Idle));
        }

        var states = project.Instances.Select(instance => instance.State).Distinct().ToList();
        return Levels.Create(Levels.Good, states is [var only] ? only : "healthy");
    }

    /// <summary>A project is bad only if visitors or data are affected. One whose other copies do its work has a warning.</summary>
    private static StateSummary WithProblems(Component project)
    {
        var text = Describe(project, Levels.IsProblem);
        var troubled = project.Instances.Where(instance => Levels.IsProblem(SummaryOf(instance).Level)).ToList();
        if (troubled.TrueForAll(instance => SummaryOf(instance).State == InstanceSummaries.LastRunFailed))
        {
            return Levels.Create(Levels.Bad, InstanceSummaries.LastRunFailed, text);
        }

        var allMembersWork = project
            .Instances.GroupBy(MemberOf)
            .All(copies => copies.Any(copy => SummaryOf(copy).Level == Levels.Good && copy.Role != "follower"));
        var sites = project.Sites.Where(site => site.HasServed).ToList();
        if (!(sites.Count > 0 ? sites.Exists(site => site.Served) : allMembersWork))
        {
            return Levels.Create(Levels.Bad, "down", text);
        }

        var isBad = sites.Exists(site => !site.Served) || troubled.Exists(instance => HoldsData(project, instance));
        return Levels.Create(isBad ? Levels.Bad : Levels.Warning, "degraded", text);
    }

    /// <summary>An instance on each node, such as a proxy, serves only its own node.</summary>
    private static bool HoldsData(Component project, Instance instance) =>
        instance is { State: "data_lost" } or { Role: "primary" }
        || (
            instance is { Role: "", Home: not ("" or "anywhere") } && ServiceSummaries.SpecOf(project) is not { OnEachNode: true }
        );

    private static string Describe(Component project, Func<string, bool> includesLevel)
    {
        var sentences = project
            .Instances.Where(instance => includesLevel(SummaryOf(instance).Level))
            .OrderBy(instance => Levels.RankOf(SummaryOf(instance).Level))
            .Select(instance => $"{SubjectOf(project, instance)} {SummaryOf(instance).Text}")
            .Distinct()
            .ToList();
        var more =
            sentences.Count > MaxSentences ? $" The same or another problem affects {sentences.Count - MaxSentences} more." : "";
        return string.Join(' ', sentences.Take(MaxSentences)) + more;
    }

    private static string SubjectOf(Component project, Instance instance) =>
        instance.Role switch
        {
            "primary" => $"The primary of {ReplicatedNameOf(project, instance)}",
            "follower" => $"A follower of {ReplicatedNameOf(project, instance)}",
            _ when MemberOf(instance) != project.Name => $"A copy of {LabelOf(project, instance)}",
            _ => LabelOf(project, instance),
        };

    private static string ReplicatedNameOf(Component project, Instance replica) =>
        MemberOf(replica) == project.Name ? project.Name : LabelOf(project, replica);
}
