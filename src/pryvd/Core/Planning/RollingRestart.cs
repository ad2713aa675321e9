using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Restarts instances on request, or after a change to configuration that they read only at startup. A component's instances
/// restart one at a time, each after the previous instances are healthy. A bad configuration value therefore stops at most one
/// instance.
/// </summary>
internal static class RollingRestart
{
    public static void Plan(PlanBuilder builder, IReadOnlyList<ClassifiedInstance> instances)
    {
        var waiting = instances
            .Select(item => (Item: item, Why: RestartReason(builder, item)))
            .Where(entry => entry.Why.Length > 0)
            .OrderBy(entry => builder.Input.Running.IsHealthyAndCurrent(entry.Item.Assignment!))
            .ThenBy(entry => entry.Item.Assignment!.Role == InstanceRole.Primary)
            .ThenBy(entry => entry.Item.Instance)
            .ToList();
        if (waiting.Count == 0)
        {
            return;
        }

        if (FindBlocker(builder, instances) is { } blocker)
        {
            waiting.ForEach(entry => builder.Wait(entry.Item with { ByTime = blocker.ByTime }, $"{entry.Why}; {blocker.Why}"));
            return;
        }

        var (next, reason) = waiting[0];
        if (AutomaticSwitchovers.PrecedesRestart(builder.Input.State, next.Assignment!))
        {
            builder.Wait(next, $"{reason}; a restarted follower takes over first");
            return;
        }

        builder.Decide(
            next,
            DecisionAction.Restart,
            IsRequested(next) ? reason : $"{reason}, and the instance reads the configuration only at startup"
        );
        waiting
            .Skip(1)
            .ToList()
            .ForEach(entry =>
                builder.Wait(entry.Item, $"{entry.Why}; one instance at a time, so this one waits for {next.Instance}")
            );
    }

    /// <summary>
    /// Returns the reason for a restart, or an empty string if none is due. An unhealthy instance restarts only on request.
    /// </summary>
    private static string RestartReason(PlanBuilder builder, ClassifiedInstance item)
    {
        if (
            item is not { Bucket: Bucket.Keep, Assignment: { Wanted: true } assignment }
            || builder.Input.State.Nodes.Find(assignment.Node) is not { State: NodeState.Ready or NodeState.Draining }
        )
        {
            return "";
        }

        if (IsRequested(item))
        {
            return $"a restart of {item.Component.Name} was requested";
        }

        return
            builder.Input.Running.IsHealthyAndCurrent(assignment)
            && builder.Input.Running.StatusOf(assignment)?.Reason == StatusReason.RestartAwaited
            ? "the instance's configuration has changed"
            : "";
    }

    private static bool IsRequested(ClassifiedInstance item) => item.Assignment!.IsRestartPending(item.Component);

    /// <summary>
    /// Returns why the next restart must wait, or null if it can proceed. ByTime is true if the restart is only waiting for a
    /// timer.
    /// </summary>
    private static (string Why, bool ByTime)? FindBlocker(PlanBuilder builder, IReadOnlyList<ClassifiedInstance> instances)
    {
        if (instances[0].Component is { Update.IsPaused: true } component)
        {
            return ($"the component is paused; 'pryvd component resume {component.Name}' continues", false);
        }

        foreach (
            var item in instances.Where(item =>
                item.Assignment is { Wanted: true } assignment
                && builder.Input.State.Nodes.Find(assignment.Node) is { IsUnresponsive: false, IsRemoved: false }
            )
        )
        {
            if (item.Bucket == Bucket.Update)
            {
                return ($"waiting until {item.Instance} is updated", false);
            }

            if (!IsRequested(item) && !builder.Input.Running.IsHealthyAndCurrent(item.Assignment!))
            {
                return ($"waiting until {item.Instance} is healthy", false);
            }

            if (!IsRequested(item) && Trial.FindMinHealthyWait(builder, item) is { } young)
            {
                return (young, true);
            }
        }

        return null;
    }
}
