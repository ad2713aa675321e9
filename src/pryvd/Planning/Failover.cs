using System.Globalization;
using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Finds instances whose primary has failed, and chooses the most up-to-date replica to take over (H3). The replica takes over
/// once the primary is certain to have stopped (invariant 7).
/// </summary>
internal static class Failover
{
    /// <summary>Returns the same instances, with different buckets for those affected by a role change.</summary>
    public static List<Sorted> Of(PlanInput input, List<Sorted> sorted)
    {
        var busy = JobRules.Held(input.State);
        var changed = sorted
            .Where(item => item is { Assignment.Role: not InstanceRole.Alone, Component: { Stopped: false, Deleting: false } })
            .GroupBy(item => item.Instance.First)
            .Where(copies => !copies.Any(item => item.Assignment!.Role == InstanceRole.Primary && busy.ContainsKey(item.Instance)))
            .SelectMany(copies => Judge(input, [.. copies.Where(item => !busy.ContainsKey(item.Instance))]))
            .ToDictionary(item => item.Instance);
        return changed.Count == 0 ? sorted : sorted.ConvertAll(item => changed.GetValueOrDefault(item.Instance, item));
    }

    private static IEnumerable<Sorted> Judge(PlanInput input, IReadOnlyList<Sorted> copies)
    {
        if (copies.FirstOrDefault(item => item.Assignment!.Role == InstanceRole.Primary) is not { } primary || WhyOver(input, primary) is not { } why)
        {
            return [];
        }

        var held = primary.Assignment!;
        var healthy = copies.Where(item => item.Assignment!.Role == InstanceRole.Follower && Succession.IsThere(input.State, item.Assignment)).ToList();
        if (healthy.Count == 0)
        {
            // A primary that is merely stopped is started again.
            return primary.Bucket == Bucket.Start ? [] : [primary with { Why = $"{primary.Why}; no other copy is healthy, so none takes over" }];
        }

        var telling = healthy.FindAll(item => item.Assignment!.Spec.Hooks.ContainsKey(HookNames.Position));
        var obstacle = telling.Count == 0 ? null : Succession.Obstacle(input, held, telling);
        if (held.Wanted && IsThere(input, held))
        {
            return [obstacle is null ? primary with { Bucket = Bucket.Stop, Why = $"{why}: it is stopped, and another copy takes over" } : primary with { Bucket = Bucket.Wait, Why = $"{why}; {obstacle}" }];
        }

        if (Buckets.WhenEnded(input, primary, why) is { } waiting)
        {
            return [waiting];
        }

        return telling.Count == 0
            ? TakeOver(input, primary with { Bucket = Bucket.Wait }, healthy[0], why, "it is the first healthy copy")
            : Choose(input, primary, telling, why, obstacle);
    }

    private static IEnumerable<Sorted> Choose(PlanInput input, Sorted primary, List<Sorted> telling, string why, string? obstacle)
    {
        // A position that a replica reported before the primary stopped may be outdated.
        var (held, waiting) = (primary.Assignment!, primary with { Bucket = Bucket.Wait });
        var since = LogIndex.Max(held.Changed, input.State.Nodes.Find(held.Node)?.Changed ?? LogIndex.Zero);
        if (telling.Find(item => input.PositionOf(item.Assignment!) is not { } told || told.Applied < since.Value) is { } silent)
        {
            return [waiting with { Why = $"{why}: waiting until {silent.Instance} has reported its position", ByTime = true }];
        }

        if (obstacle is not null)
        {
            // Early on, a replica may just be restarting or briefly unable to answer, so the plan is re-evaluated soon.
            var isEarly = input.View.SilenceOf(held.Node, input.Now) < 2 * input.Timing.Dead;
            return primary.Bucket == Bucket.Start ? [] : [waiting with { Why = $"{why}; {obstacle}", ByTime = isEarly, IsAwaiting = !isEarly }];
        }

        var heir = Succession.Heirs(input, held, telling)[0];
        return TakeOver(input, waiting, heir, why, At(input, held, input.PositionOf(heir.Assignment!)!.Value!.Value));
    }

    /// <summary>
    /// A node that has just missed some reports may be briefly delayed or dead as well, so the takeover waits until that is
    /// known.
    /// </summary>
    private static IEnumerable<Sorted> TakeOver(PlanInput input, Sorted primary, Sorted heir, string why, string merit) => Health.Judge.LivenessOf(heir.Assignment!.Node, input.View, input.Timing, input.Now) != Liveness.Alive
        ? [primary with { Why = $"{why}: waiting until node {input.NameOf(heir.Assignment.Node)} with {heir.Instance} reports again, or is unreachable", ByTime = true }]
        : [primary with { Why = $"{why}; {heir.Instance} takes over" }, heir with { Bucket = Bucket.Promote, Why = $"the primary {primary.Instance} has failed: {why}; {merit}" }];

    /// <summary>Mentions any data loss, since the primary may have been ahead of every replica.</summary>
    private static string At(PlanInput input, Assignment primary, long position)
    {
        var last = input.PositionOf(primary)?.Value;
        var lost = last > position ? string.Create(CultureInfo.InvariantCulture, $", and {primary.Instance} was at {last} in its last report: the difference is lost") : "";
        return string.Create(CultureInfo.InvariantCulture, $"it is the most up-to-date copy, at position {position}{lost}");
    }

    /// <summary>Returns the reason why the primary cannot continue on its node, or null if it can.</summary>
    private static string? WhyOver(PlanInput input, Sorted primary)
    {
        var held = primary.Assignment!;
        var node = input.State.Nodes.Find(held.Node);
        if (node is null or { IsGone: true })
        {
            return $"node {input.NameOf(held.Node)} was removed from the cluster";
        }

        if (node.State == NodeState.Dead)
        {
            return $"node {node.Name} is dead";
        }

        if (primary is { Bucket: Bucket.Start or Bucket.Wait } && !held.Wanted)
        {
            return IsTakenBack(input, held) ? null : $"it is stopped on node {node.Name}";
        }

        return input.Running.StatusOf(held)?.State switch
        {
            InstanceState.DataLost => $"its data on node {node.Name} is lost",
            InstanceState.CrashLoop when primary.Component.Update.Stage == UpdateStage.None && primary.Bucket == Bucket.Keep => $"it is in a crash loop on node {node.Name}",
            _ => null,
        };
    }

    /// <summary>Whether a switchover is being rolled back, in which case the primary starts again.</summary>
    private static bool IsTakenBack(PlanInput input, Assignment held) =>
        input.State.Jobs.Values.Any(job => job.State == JobState.Cancelling && job.Subjects.Contains(JobRules.SubjectOf(held.Instance)));

    private static bool IsThere(PlanInput input, Assignment held) => input.State.Nodes.Find(held.Node) is { IsGone: false, State: not NodeState.Dead };
}
