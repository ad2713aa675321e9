namespace Pryvd.Model.Jobs;

/// <summary>The records of maintenance windows. The job of the last window is kept as its result.</summary>
internal static class MaintenanceRuns
{
    public const string Kind = "maintenance";

    /// <summary>For a roll or a rebalance: the run that has started it.</summary>
    public static readonly JobField<long?> Parent = JobField.OptionalInteger("maintenance");

    /// <summary>Set if the window closed before the cluster was healthy.</summary>
    public static readonly JobField<bool> IsSkipped = JobField.Flag("skipped");

    public static Job? Last(ClusterState state) => state.Jobs.Values.LastOrDefault(job => job.Kind == Kind);

    public static Job? LastEnded(ClusterState state) =>
        state.Jobs.Values.LastOrDefault(job => job is { Kind: Kind, IsOpen: false });

    /// <summary>Returns the jobs that must not be pruned: the last result, and those whose end the open run has yet to see.</summary>
    public static IEnumerable<Job> Needed(ClusterState state)
    {
        var (ended, last) = (LastEnded(state), Last(state));
        return state.Jobs.Values.Where(job => job.Id == ended?.Id || (last is { IsOpen: true } && job.Get(Parent) == last.Id));
    }
}
