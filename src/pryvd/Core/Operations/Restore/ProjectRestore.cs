using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>Keeps the data of a project's members at one moment in a restore, and tells the user when it does not.</summary>
/// <param name="data">The instances of the project with files or a database. Empty if they all belong to one member.</param>
/// <param name="selected">The instances that the request restores.</param>
internal sealed class ProjectRestore(string project, IReadOnlyList<ProjectRestore.Item> data, IReadOnlyList<string> selected)
{
    private IEnumerable<Item> Restored => data.Where(item => selected.Contains(item.Instance));

    public static ProjectRestore Create(ComponentTables running, string component, IReadOnlyList<string> selected)
    {
        var project = Project.Find(running, component);
        var members = project?.Members.Where(member => member.Component is { Deleting: false } && DataSet.HasFiles(member.Spec));
        var data = (
            from member in members ?? []
            from instance in member.Spec.Instances().Select(replica => replica.First).Distinct()
            select new Item($"{instance}", project!.DisplayNameOf(instance), member.Name, member.Spec.HasLog)
        ).ToList();
        var hasSeveralMembers = data.DistinctBy(item => item.Member).Count() > 1;
        return new ProjectRestore(project?.Name ?? component, hasSeveralMembers ? data : [], selected);
    }

    /// <returns>Null if the restore has no choice of times.</returns>
    public RestoreMoment? FindMoment(long? atMs, Func<string, long?, RestoreCandidate?> choose)
    {
        var byLog = Restored.ToLookup(item => item.HasLog, item => item.Instance);
        return byLog[true].Any() && Restored.Count() > 1
            ? RestoreMoment.Find(atMs, [.. byLog[true]], [.. byLog[false]], choose)
            : null;
    }

    /// <summary>Returns the time to which an instance returns, or null for the requested time.</summary>
    public long? TimeOf(string instance, RestoreMoment? moment) =>
        data.FirstOrDefault(item => item.Instance == instance) switch
        {
            null => null,
            { HasLog: true } => moment?.DatabasesMs,
            _ => moment?.FilesMs,
        };

    /// <summary>Returns the choice that the user must make, or null if little or nothing is discarded.</summary>
    public RestoreNotice? FindObstacle(RestoreMoment moment)
    {
        if (moment.DiscardedMs <= RestoreMoment.ToleranceMs)
        {
            return null;
        }

        var targets = Restored.OrderByDescending(item => item.HasLog).Select(item => item.Name).ToList();
        var alone = $"name only one target ({string.Join(" or ", targets)}), after which rows may refer to missing files";
        var notice = new RestoreNotice { Code = RestoreCodes.DifferentMoments, Targets = { targets } };
        if (moment.DatabasesMs is null)
        {
            notice.Message = $"Up to that time, there is no moment for which all data of {project} exists. You can {alone}.";
            return notice;
        }

        // Users name whole seconds, and an earlier time would choose an older copy.
        notice.MomentMs =
            (moment.RequestMs + RestoreMoment.ResolutionMs - 1) / RestoreMoment.ResolutionMs * RestoreMoment.ResolutionMs;
        notice.Message =
            $"The newest moment for which all data of {project} exists is {ClusterTimeText.Format(notice.MomentMs)}. Returning to it "
            + $"discards {Age.Format(moment.DiscardedMs)} of writes that could be kept. Either name that time, or {alone}.";
        return notice;
    }

    /// <param name="chosen">The copies of the plan.</param>
    public IEnumerable<RestoreNotice> Warnings(IEnumerable<CopyInfo> chosen, RestoreMoment? moment)
    {
        var times = Restored
            .Join(chosen, item => item.Instance, copy => copy.Instance, (item, copy) => (item.Name, copy.TimeMs))
            .OrderBy(item => item.TimeMs)
            .ToList();
        if (times.Count == 0)
        {
            yield break;
        }

        const string Consequence = "so rows may refer to missing files";
        if (data.Except(Restored).Select(item => item.Name).ToList() is [_, ..] others)
        {
            var message = $"The data of {string.Join(", ", others)} is not included and is from another moment, {Consequence}.";
            yield return RestorePlanner.Notice(RestoreCodes.Partial, "", message);
        }

        var (oldest, newest) = (times[0], times[^1]);
        if (newest.TimeMs - oldest.TimeMs >= RestoreMoment.ResolutionMs)
        {
            var message =
                $"The data of {oldest.Name} is {Age.Format(newest.TimeMs - oldest.TimeMs)} older than that of {newest.Name}, "
                + $"{Consequence}.";
            yield return RestorePlanner.Notice(RestoreCodes.DifferentMoments, "", message);
        }
        else if (moment?.DiscardedMs >= RestoreMoment.ResolutionMs)
        {
            var message = $"All data of {project} returns to the same moment, {ClusterTimeText.Format(oldest.TimeMs)}.";
            yield return RestorePlanner.Notice(RestoreCodes.EarlierMoment, "", message);
        }
    }

    /// <param name="Name">The name that a user gives to restore only this instance.</param>
    /// <param name="HasLog">Whether an archived log can bring the instance to any second.</param>
    internal sealed record Item(string Instance, string Name, string Member, bool HasLog);
}
