using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Commands;

/// <summary>The variables that applying a compose project creates: its secrets, and the record of its data folders.</summary>
public static class ProjectVariables
{
    public const string RecordKey = ProjectRecord.Key;

    /// <summary>Changes the variables that are committed with a component. Returns the rejection, or null.</summary>
    internal static CommandReply? Apply(StateTransaction transaction, PutComponent command)
    {
        var reply = command.DeleteVars is null ? Reply.Ok() : VarCommands.Apply(transaction, command.DeleteVars);
        if (reply.Code == ReplyCodes.Ok && command.SetVars is not null)
        {
            reply = VarCommands.Apply(transaction, command.SetVars);
        }

        return reply.Code == ReplyCodes.Ok ? null : reply;
    }

    /// <summary>
    /// Deletes the variables of a project that has been purged. Clones read the secrets of their original, so the secrets stay
    /// until the last clone is purged too.
    /// </summary>
    internal static void DeleteIfPurged(StateTransaction transaction, string component)
    {
        DeleteSecrets(transaction, component);
        DeleteRemaining(transaction, component);
    }

    /// <summary>
    /// Deletes the variables that an operator has set for the component. They stay if its data was only set aside, and if they
    /// were set after the deletion, for the next component of that name.
    /// </summary>
    private static void DeleteRemaining(StateTransaction transaction, string component)
    {
        var state = transaction.State;
        if (
            state.Cluster!.ClusterVersion < FeatureVersions.CompletePurges
            || state.Running.Deleted.GetValueOrDefault(component)
                is not { DataRetention: DataRetention.Purged, SparedFrom: 0 } deleted
            || state.Running.Versions.All.Any(version => version.Spec.Cloned?.Of == component)
        )
        {
            return;
        }

        foreach (var item in state.Vars.InScope(VarScope.ForComponent(component)).Where(item => item.Index < deleted.Deleted))
        {
            VarWrites.Delete(transaction, item.Name);
        }
    }

    private static void DeleteSecrets(StateTransaction transaction, string component)
    {
        var state = transaction.State;
        var scope = VarScope.ForComponent(component);
        var isPurged =
            !state.Running.Components.ContainsKey(component)
            && state.Running.Deleted.GetValueOrDefault(component) is { DataRetention: DataRetention.Purged };

        // A deleted record counts, because a client may delete the record while the instances are still stopping.
        var isProject = state.Vars.FindAny(new VarName(scope, RecordKey)) is not null;
        if (state.Cluster!.ClusterVersion < FeatureVersions.ProjectVariables || !isPurged || !isProject)
        {
            return;
        }

        var hasClones = state.Running.Versions.All.Any(version => version.Spec.Cloned?.Of == component);
        var unused = state.Vars.InScope(scope).Where(item => item.Name.Key == RecordKey || (item.IsSecret && !hasClones));
        foreach (var item in unused.ToList())
        {
            VarWrites.Delete(transaction, item.Name);
        }
    }
}
