using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Restarts instances on request, or because they read a changed configuration only at startup (R5, R6). One instance of a
/// component restarts at a time, and the next follows when all previous ones are healthy. A wrong value therefore stops at most
/// one.
/// </summary>
internal static class RollingRestart
{
    public static void Plan(PlanDraft draft, IReadOnlyList<Sorted> instances)
    {
        var waiting = instances.Select(item => (Item: item, Why: Why(draft, item))).Where(one => one.Why.Length > 0)
            .OrderBy(one => draft.Input.Running.IsWell(one.Item.Assignment!)).ThenBy(one => one.Item.Assignment!.Role == InstanceRole.Primary).ThenBy(one => one.Item.Instance).ToList();
        if (waiting.Count == 0)
        {
            return;
        }

        if (Gate(draft, instances) is { } closed)
        {
            waiting.ForEach(one => draft.Wait(one.Item with { ByTime = closed.ByTime }, $"{one.Why}; {closed.Why}"));
            return;
        }

        var (next, why) = waiting[0];
        draft.Decide(next, DecisionAction.Restart, IsAsked(next) ? why : $"{why}, and it reads it only at startup");
        waiting.Skip(1).ToList().ForEach(one => draft.Wait(one.Item, $"{one.Why}; one instance at a time: after {next.Instance}"));
    }

    /// <summary>
    /// Returns the reason for a restart, or an empty string if none is due. An unhealthy instance restarts only on request.
    /// </summary>
    private static string Why(PlanDraft draft, Sorted item)
    {
        if (item is not { Bucket: Bucket.Keep, Assignment: { Wanted: true } held } || draft.Input.State.Nodes.Find(held.Node) is not { State: NodeState.Ready or NodeState.Draining })
        {
            return "";
        }

        if (IsAsked(item))
        {
            return $"a restart of {item.Component.Name} was requested";
        }

        return draft.Input.Running.IsWell(held) && draft.Input.Running.StatusOf(held)?.Note == StatusNote.RestartAwaited ? "its configuration has changed" : "";
    }

    private static bool IsAsked(Sorted item) => item.Assignment!.IsToRestart(item.Component);

    /// <summary>Returns what blocks the next restart and whether it only needs time, or null if nothing does.</summary>
    private static (string Why, bool ByTime)? Gate(PlanDraft draft, IReadOnlyList<Sorted> instances)
    {
        if (CommandVersions.Behind(draft.Input.State, CommandVersions.Second) is { } behind)
        {
            return ($"node {behind.Name} has an older version, so restart the component manually with 'pryvd component restart'", false);
        }

        if (instances[0].Component is { Update.IsPaused: true } component)
        {
            return ($"it is paused; 'pryvd component resume {component.Name}' continues", false);
        }

        foreach (var item in instances.Where(item => item.Assignment is { Wanted: true } held && draft.Input.State.Nodes.Find(held.Node) is { IsSilent: false, IsGone: false }))
        {
            if (item.Bucket == Bucket.Update)
            {
                return ($"waiting until {item.Instance} is updated", false);
            }

            if (!IsAsked(item) && !draft.Input.Running.IsWell(item.Assignment!))
            {
                return ($"waiting until {item.Instance} is healthy", false);
            }

            if (!IsAsked(item) && Trial.WhyYoung(draft, item) is { } young)
            {
                return (young, true);
            }
        }

        return null;
    }
}
