using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>
/// Tracks the components that one command updated together. They are rolled back together, and each waits for the others'
/// 'release' hooks, such as database migrations.
/// </summary>
internal static class UpdateBatches
{
    /// <param name="before">The components as they were before the command was applied.</param>
    public static void AfterPut(StateTransaction transaction, ComponentTables before, PutComponent command)
    {
        if (transaction.State.Cluster!.ClusterVersion < FeatureVersions.UpdateBatches)
        {
            return;
        }

        foreach (var write in command.Writes.Where(write => write.Returns))
        {
            if (before.Components.GetValueOrDefault(write.Name) is { Update.IsTrial: true } abandoned)
            {
                RollBackOthers(transaction, abandoned, "was rolled back");
            }
        }

        var updating = command
            .Writes.Select(write => transaction.State.Running.Components[write.Name])
            .Where(component => component.Update.IsTrial)
            .ToList();
        if (updating.Count < 2)
        {
            return;
        }

        // Components that are updated together form a batch. If one of these components is still in an earlier update, it keeps
        // its batch, and the others join that batch.
        var unfinished = updating.Find(component =>
            component.Batch > 0 && before.Components.GetValueOrDefault(component.Name) is { Update.IsTrial: true }
        );
        var batch = unfinished?.Batch ?? transaction.Index.Value;
        foreach (var component in updating.Where(component => component.Batch != batch))
        {
            transaction.Put(component with { Batch = batch, Changed = transaction.Index });
        }
    }

    /// <summary>
    /// Rolls back the other components that were updated by the same command. Skips components that disable automatic rollback.
    /// </summary>
    /// <param name="what">What happened to the component's version, such as "failed".</param>
    public static void RollBackOthers(StateTransaction transaction, Component component, string what)
    {
        if (component.Batch == 0)
        {
            return;
        }

        var reason = $"it was applied together with version {component.Version} of {component.Name}, which {what}";
        var others = transaction
            .State.Running.Components.Values.Where(other => other.Batch == component.Batch && other.Name != component.Name)
            .Where(other => other is { Deleting: false, Spec.EffectiveUpdatePolicy.Rollback: true })
            .ToList();
        foreach (var other in others)
        {
            if (transaction.State.Running.Versions.LastThatRan(other) is not { } previous)
            {
                continue;
            }

            if (
                transaction.State.Cluster!.ClusterVersion >= FeatureVersions.InspectedUpgrades
                && Upgrades.NeedsInspection(transaction.State, other, previous.Spec)
            )
            {
                // This is refused for an update that has finished, whose version then stays.
                _ = UpdateSteps.RecordFailure(transaction, other, FailureStage.Inspecting, reason);
            }
            else
            {
                UpdateSteps.Restore(transaction, other, previous, reason);
            }
        }
    }
}
