using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Alerts;

/// <summary>Describes the users whose instance has been removed, or would be.</summary>
internal static class StrandedUsers
{
    public static IEnumerable<Notice> Collect(ClusterState state)
    {
        foreach (var (instance, users) in state.UserCounts)
        {
            var component = state.Running.Components.GetValueOrDefault(instance.Component);
            if (component is { Deleting: false } && IsRemoved(state, component.Spec, instance))
            {
                yield return new Notice(
                    AlertCode.UsersWithoutInstance,
                    $"instance/{instance}",
                    $"{instance} was removed, but still has {Count(users)}."
                );
            }
            else if (component is null && !state.Running.IsPurged(instance.Component))
            {
                // The users return with a rollback, and go with the purge.
                yield return new Notice(
                    AlertCode.UsersWithoutInstance,
                    $"instance/{instance}",
                    $"{instance} was deleted with its component, and still has {Count(users)}."
                )
                {
                    IsTransient = true,
                    Command = Suggestion.Rollback.For(instance.Component),
                };
            }
        }
    }

    /// <summary>Returns a warning for each instance with users that a new spec removes.</summary>
    public static IEnumerable<string> Predict(ClusterState state, ComponentSpec spec) =>
        from count in state.UserCounts
        where count.Key.Component == spec.Name && !spec.Has(count.Key)
        where state.Running.Components.GetValueOrDefault(spec.Name)?.Spec.Has(count.Key) == true
        select $"{count.Key} is removed, but has {Count(count.Value)}. 'pryvd user move --from {count.Key}' moves them.";

    private static bool IsRemoved(ClusterState state, ComponentSpec spec, InstanceId instance) =>
        (spec.OnEachNode || !spec.Has(instance)) && !state.Running.Assignments.CopiesOf(instance).Any();

    private static string Count(long users) => users == 1 ? "1 user" : $"{users} users";
}
