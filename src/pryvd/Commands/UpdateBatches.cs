using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>
/// Records which components were changed by one command, and rolls them back together. The planner makes them wait for each
/// other's release steps.
/// </summary>
internal static class UpdateBatches
{
    /// <param name="before">The components before the command.</param>
    public static void AfterPut(StateTransaction transaction, ComponentTables before, PutComponent command)
    {
        if (transaction.State.Cluster!.ClusterVersion < CommandVersions.Fifth)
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

        // A component that is corrected during its update stays in its batch, and the others join that batch.
        var unfinished = updating.Find(component =>
            component.Batch > 0 && before.Components.GetValueOrDefault(component.Name) is { Update.IsTrial: true }
        );
        var batch = unfinished?.Batch ?? transaction.Index.Value;
        foreach (var component in updating.Where(component => component.Batch != batch))
        {
            transaction.Put(component with { Batch = batch, Changed = transaction.Index });
        }
    }

    /// <summary>Rolls back the other components of a batch, except those whose file forbids an automatic rollback.</summary>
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
            if (transaction.State.Running.Versions.LastThatRan(other) is { } previous)
            {
                UpdateSteps.Restore(transaction, other, previous, reason);
            }
        }
    }
}
