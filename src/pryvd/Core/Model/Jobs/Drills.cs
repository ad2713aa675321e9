namespace Pryvd.Model.Jobs;

/// <summary>The records of failover drills. The job of a project's last drill is kept as its result.</summary>
internal static class Drills
{
    public const string Kind = "failover-drill";

    /// <summary>Set when the drill has passed its checks. A refused drill is no result.</summary>
    public static readonly JobField<bool> HasBegun = JobField.Flag("begun");

    public static string SubjectOf(string project) => $"{Kind}/{project}";

    public static string ProjectOf(Job drill) => drill.Subjects[0][(Kind.Length + 1)..];

    /// <summary>Returns the last result of each project that exists.</summary>
    public static IEnumerable<Job> LastResults(ClusterState state) =>
        state
            .Jobs.Values.Where(job => job is { Kind: Kind, IsOpen: false, Subjects.Length: > 0 } && job.Get(HasBegun))
            .Reverse()
            .DistinctBy(ProjectOf)
            .Where(job => state.Running.Components.ContainsKey(ProjectOf(job)));
}
