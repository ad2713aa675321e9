using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Restarts instances on request, or after a change to configuration that they read only at startup. A component's instances
/// restart one at a time, each after the previous instances are healthy. A bad configuration value therefore stops at most one
/// instance.
/// </summary>
internal static class RollingRestart
{
    /// <param name="isUpdating">Whether an update is about to restart instances anyway.</param>
    public static void Plan(PlanBuilder builder, IReadOnlyList<ClassifiedInstance> instances, bool isUpdating)
    {
        var waiting = instances
            .Where(item => item.Bucket == Bucket.Keep || (item.Bucket is Bucket.Update or Bucket.WaitForHome && !isUpdating))
            .Where(item => RestartReason(builder, item).Length > 0)
            .Select(item => item with { Bucket = Bucket.Keep, Reason = RestartReason(builder, item) })
            .OrderBy(item => builder.Input.Running.IsHealthyAndCurrent(item.Assignment!))
            .ThenBy(item => item.Assignment!.Role == InstanceRole.Primary)
            .ThenBy(item => item.Instance);
        StopHold? common = null;
        foreach (var item in waiting)
        {
            if (FindOwnHold(builder, item) is { } own)
            {
                builder.Wait(item, own);
            }
            else if ((common ??= FindHold(builder, item, isUpdating)) is { } hold)
            {
                builder.Wait(item, hold);
            }
            else
            {
                var reason = IsRequested(item)
                    ? item.Reason
                    : $"{item.Reason}, and the project reads the configuration only at startup";
                builder.Decide(item, DecisionAction.Restart, reason);
                common = new StopHold($"one instance at a time, so this one waits for {item.DisplayName}");
            }
        }
    }

    /// <summary>
    /// Returns the reason for a restart, or an empty string if none is due. An unhealthy instance restarts only on request.
    /// </summary>
    private static string RestartReason(PlanBuilder builder, ClassifiedInstance item)
    {
        if (item.Assignment is not { Wanted: true } assignment)
        {
            return "";
        }

        var running = builder.Input.Running;
        var isChanged =
            running.StatusOf(assignment)?.Reason == StatusReason.RestartAwaited && running.IsHealthyAndCurrent(assignment);
        if (
            !(isChanged || IsRequested(item))
            || builder.HasDecision(item.Instance)
            || builder.Input.State.Nodes.Find(assignment.Node)
                is not { State: NodeState.Ready or NodeState.Draining or NodeState.Maintenance }
        )
        {
            return "";
        }

        return IsRequested(item)
            ? $"a restart of {item.Component.Name} was requested"
            : "the project's configuration has changed";
    }

    private static bool IsRequested(ClassifiedInstance item) => item.Assignment!.IsRestartPending(item.Component);

    /// <summary>Returns a reason to wait that does not hold back the other instances.</summary>
    private static StopHold? FindOwnHold(PlanBuilder builder, ClassifiedInstance item)
    {
        var (state, assignment) = (builder.Input.State, item.Assignment!);
        var node = state.Nodes.Find(assignment.Node)!;
        if (node.State == NodeState.Maintenance)
        {
            return new StopHold($"node {node.Name} is in maintenance", NeedsOperator: true);
        }

        return state.Running.IsServing(assignment) && StartErrors.Find(state, assignment, node) is { } error
            ? new StopHold($"{item.DisplayName} would not start again: {error}", NeedsOperator: true)
            : null;
    }

    private static StopHold? FindHold(PlanBuilder builder, ClassifiedInstance item, bool isUpdating)
    {
        if (item.Component.Update.IsPaused)
        {
            return new StopHold($"the project is paused; '{Suggestion.Resume.For(item.Component.Name)}' continues");
        }

        if (
            isUpdating
            && builder.InstancesOf(item.Component).FirstOrDefault(other => other.Bucket == Bucket.Update) is { } outdated
        )
        {
            return new StopHold($"waiting until {outdated.DisplayName} is updated");
        }

        return builder.Budget.FindHold(item.Assignment!, StopKind.Restart)?.WithHint(item.Component)
            ?? (
                AutomaticSwitchovers.PrecedesRestart(builder.Input.State, item.Assignment!)
                    ? new StopHold("a restarted follower takes over first")
                    : null
            );
    }
}
