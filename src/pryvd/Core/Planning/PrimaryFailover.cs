using System.Globalization;
using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Finds instances whose primary has failed, and chooses the most up-to-date replica to take over. The replica takes over only
/// when the primary is certain to have stopped.
/// </summary>
internal static class PrimaryFailover
{
    /// <summary>
    /// Returns the same instances, with the planned action changed for each replica that takes part in a failover.
    /// </summary>
    public static List<ClassifiedInstance> Apply(PlanInput input, List<ClassifiedInstance> sorted)
    {
        var locked = JobRules.LockedInstances(input.State);
        var changed = sorted
            .Where(item => item is { Assignment.Role: not InstanceRole.Alone, Component: { Stopped: false, Deleting: false } })
            .GroupBy(item => item.Instance.First)
            .Where(copies =>
                !copies.Any(item => item.Assignment!.Role == InstanceRole.Primary && locked.ContainsKey(item.Instance))
            )
            .SelectMany(copies => Evaluate(input, [.. copies.Where(item => !locked.ContainsKey(item.Instance))]))
            .ToDictionary(item => item.Instance);
        return changed.Count == 0 ? sorted : sorted.ConvertAll(item => changed.GetValueOrDefault(item.Instance, item));
    }

    private static IEnumerable<ClassifiedInstance> Evaluate(PlanInput input, IReadOnlyList<ClassifiedInstance> copies)
    {
        if (
            copies.FirstOrDefault(item => item.Assignment!.Role == InstanceRole.Primary) is not { } primary
            || FindPrimaryFailure(input, primary) is not { } reason
        )
        {
            return [];
        }

        var assignment = primary.Assignment!;
        var healthy = copies
            .Where(item => item.Assignment!.Role == InstanceRole.Follower && Succession.IsAvailable(input.State, item.Assignment))
            .ToList();
        if (healthy.Count == 0)
        {
            var cause = ReplicationCheck.IsMissing(assignment.Spec) ? "has the data" : "is healthy";

            // A primary that has stopped but not failed is restarted instead of being replaced.
            return primary.Bucket == Bucket.Start
                ? []
                : [primary with { Reason = $"{primary.Reason}; no other replica {cause}, so none takes over" }];
        }

        var withPositionHook = healthy.FindAll(item => item.Assignment!.Spec.Hooks.ContainsKey(HookNames.Position));
        var obstacle = withPositionHook.Count == 0 ? null : Succession.FindBlocker(input, assignment, withPositionHook);
        if (assignment.Wanted && IsNodeAvailable(input, assignment))
        {
            return
            [
                obstacle is null
                    ? primary with
                    {
                        Bucket = Bucket.Stop,
                        Reason = $"{reason}: the primary is stopped, and another replica takes over",
                    }
                    : primary with
                    {
                        Bucket = Bucket.Wait,
                        Reason = $"{reason}; {obstacle}",
                    },
            ];
        }

        if (Buckets.WaitUntilFenced(input, primary, reason) is { } waiting)
        {
            return [waiting];
        }

        return withPositionHook.Count == 0
            ? TakeOver(input, primary with { Bucket = Bucket.Wait }, healthy[0], reason, "this is the first healthy replica")
            : Choose(input, primary, withPositionHook, reason, obstacle);
    }

    private static IEnumerable<ClassifiedInstance> Choose(
        PlanInput input,
        ClassifiedInstance primary,
        List<ClassifiedInstance> withPositionHook,
        string reason,
        string? obstacle
    )
    {
        // Wait until the replicas have reported their replication positions again. A position reported before the primary stopped
        // may be outdated.
        var (assignment, waiting) = (primary.Assignment!, primary with { Bucket = Bucket.Wait });
        var since = LogIndex.Max(assignment.Changed, input.State.Nodes.Find(assignment.Node)?.Changed ?? LogIndex.Zero);
        if (assignment.Spec.IsSynchronous && input.Running.StatusOf(assignment) is { } status)
        {
            // A primary that is told to stop acknowledges commits until it has stopped.
            since = LogIndex.Max(since, status.Changed);
        }

        if (
            withPositionHook.Find(item =>
                input.PositionOf(item.Assignment!) is not { } reported || reported.Applied < since.Value
            ) is
            { } unreported
        )
        {
            return
            [
                waiting with
                {
                    Reason = $"{reason}: waiting until {unreported.DisplayName} has reported its position",
                    ByTime = true,
                },
            ];
        }

        if (obstacle is not null)
        {
            // Shortly after the primary fails, an unavailable replica may only be restarting or slow, so check again soon.
            var isEarly = input.View.SilenceOf(assignment.Node, input.Now) < 2 * input.Timing.Dead;
            return primary.Bucket == Bucket.Start
                ? []
                : [waiting with { Reason = $"{reason}; {obstacle}", ByTime = isEarly, IsAwaiting = !isEarly }];
        }

        if (Succession.FindReturning(input, assignment) is { } returning)
        {
            return
            [
                waiting with
                {
                    Reason = $"{reason}: waiting for {returning.DisplayName}, which is starting and may have newer writes",
                    ByTime = true,
                },
            ];
        }

        var successor = Succession.Successors(input, assignment, withPositionHook)[0];
        return TakeOver(
            input,
            waiting,
            successor,
            reason,
            DescribePosition(input, assignment, input.PositionOf(successor.Assignment!)!.Value!.Value)
        );
    }

    /// <summary>
    /// Promotes the chosen replica to primary. If the replica's node has missed recent status reports, the promotion waits until
    /// that node is known to be alive or dead.
    /// </summary>
    private static IEnumerable<ClassifiedInstance> TakeOver(
        PlanInput input,
        ClassifiedInstance primary,
        ClassifiedInstance successor,
        string reason,
        string choiceReason
    ) =>
        Health.FailureDetector.LivenessOf(successor.Assignment!.Node, input.View, input.Timing, input.Now) != Liveness.Alive
            ?
            [
                primary with
                {
                    Reason =
                        $"{reason}: waiting until node {input.NameOf(successor.Assignment.Node)} with {successor.DisplayName} reports again, or is unreachable",
                    ByTime = true,
                },
            ]
            :
            [
                primary with
                {
                    Reason = $"{reason}; {successor.DisplayName} takes over",
                },
                successor with
                {
                    Bucket = Bucket.Promote,
                    Reason = $"the primary {primary.DisplayName} has failed: {reason}; {choiceReason}",
                },
            ];

    /// <summary>
    /// Describes how far the new primary has replicated, and mentions lost data if the old primary was further ahead.
    /// </summary>
    private static string DescribePosition(PlanInput input, Assignment primary, long position)
    {
        var last = input.PositionOf(primary)?.Value;
        var lost =
            last > position && !primary.Spec.IsSynchronous
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $", but {primary.DisplayName} last reported position {last}, so the writes between these positions are lost"
                )
                : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"the new primary is the most up-to-date copy, at position {position}{lost}"
        );
    }

    /// <summary>Returns the reason why the primary cannot continue on its node, or null if it can.</summary>
    private static string? FindPrimaryFailure(PlanInput input, ClassifiedInstance primary)
    {
        var assignment = primary.Assignment!;
        var node = input.State.Nodes.Find(assignment.Node);
        if (node is null or { IsRemoved: true })
        {
            return $"node {input.NameOf(assignment.Node)} was removed from the cluster";
        }

        if (node.State == NodeState.Dead)
        {
            return $"node {node.Name} is dead";
        }

        if (primary is { Bucket: Bucket.Start or Bucket.Wait } && !assignment.Wanted)
        {
            return IsRollingBack(input, assignment) ? null : $"the primary is stopped on node {node.Name}";
        }

        return input.Running.StatusOf(assignment)?.State switch
        {
            InstanceState.DataLost => $"the primary's data on node {node.Name} is lost",
            InstanceState.CrashLoop when primary.Component.Update.Stage == UpdateStage.None && primary.Bucket == Bucket.Keep =>
                $"the primary is in a crash loop on node {node.Name}",
            _ => null,
        };
    }

    /// <summary>
    /// Whether a planned change of the primary replica is being rolled back. The old primary is then started again.
    /// </summary>
    private static bool IsRollingBack(PlanInput input, Assignment assignment) =>
        input.State.Jobs.Values.Any(job =>
            job.State == JobState.Cancelling && job.Subjects.Contains(JobRules.SubjectOf(assignment.Instance))
        );

    private static bool IsNodeAvailable(PlanInput input, Assignment assignment) =>
        input.State.Nodes.Find(assignment.Node) is { IsRemoved: false, State: not NodeState.Dead };
}
