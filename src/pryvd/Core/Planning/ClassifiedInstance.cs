using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Planning;

/// <summary>An instance, the action that the planner chose for it, and the reason.</summary>
/// <param name="ByTime">True if the instance is only waiting for time to pass.</param>
internal sealed record ClassifiedInstance(
    InstanceId Instance,
    Component Component,
    Assignment? Assignment,
    Bucket Bucket,
    string Reason,
    bool ByTime = false
)
{
    public string DisplayName => Assignment?.DisplayName ?? DisplayNames.Format(Component.Spec, $"{Instance}");

    /// <summary>The cluster time at which the instance is next scheduled to start, or null if no start is scheduled.</summary>
    public long? DueMs { get; init; }

    /// <summary>Whether failover from this primary is delayed until the other replicas have reported their status.</summary>
    public bool IsAwaiting { get; init; }

    /// <summary>Whether the instance is still on its node after the planned changes.</summary>
    public bool Stays =>
        Bucket
            is Bucket.Keep
                or Bucket.Promote
                or Bucket.Ignore
                or Bucket.Start
                or Bucket.Update
                or Bucket.WaitForHome
                or Bucket.Lost
                or Bucket.Wait;
}
