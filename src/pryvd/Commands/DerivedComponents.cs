using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Keeps derived components consistent with the component that owns them. A derived component is generated to run extra copies of
/// one of its owner's services (parts) on other nodes (<see cref="SpreadParts"/>). It changes in the same transaction as its
/// owner, and operators cannot change it directly.
/// </summary>
internal static class DerivedComponents
{
    /// <summary>Returns the reason why a spec cannot be applied in this cluster, or null.</summary>
    public static string? FindObstacle(ClusterState state, ComponentSpec spec)
    {
        var present = state.Running.Components.GetValueOrDefault(spec.Name)?.Spec;
        if ((spec.Owner.Length > 0 ? spec : present) is { Owner.Length: > 0 } derived)
        {
            return BelongsToOwner(derived);
        }

        foreach (var wanted in SpreadParts.Derive(spec))
        {
            var part = wanted.Parts[0].Name;
            if (IsTaken(state.Running, wanted))
            {
                return $"the copies of {spec.Name}/{part} need the name {wanted.Name}, which another component has; rename the "
                    + "part or that component";
            }

            if (spec.Parts.Count > 1 && state.Cluster?.Network is null)
            {
                return $"{part} needs the private network to reach the other parts of {spec.Name} from other nodes; "
                    + "run 'pryvd network enable' first";
            }
        }

        return null;
    }

    /// <summary>
    /// Whether the component needs the private network. It does if one of its services (parts) runs on several nodes and must
    /// reach the component's other services from there.
    /// </summary>
    public static bool NeedsNetwork(Component component) =>
        component is { Deleting: false, Spec.Parts.Count: > 1 } && component.Spec.Parts.Any(part => part.Nodes > 1);

    public static string BelongsToOwner(ComponentSpec derived) =>
        $"{derived.Name} runs copies of a part of {derived.Owner} and is managed through that component; run the "
        + $"command for {derived.Owner}, or change 'nodes' in its file";

    /// <summary>
    /// Creates, updates and deletes the derived components, which run copies of the owner component's services on other nodes.
    /// Nothing changes while a new version of the owner is still being verified. The other nodes therefore get a version only
    /// after its 'release' hook has run and it has been healthy.
    /// </summary>
    public static void Follow(StateTransaction transaction, Component owner, bool isRollback)
    {
        if (owner.Update.IsTrial || owner.Deleting)
        {
            return;
        }

        var wanted = SpreadParts.Derive(owner.Spec).Where(spec => !IsTaken(transaction.State.Running, spec)).ToList();
        foreach (var spec in wanted)
        {
            var old = transaction.State.Running.Components.GetValueOrDefault(spec.Name);
            var json = SpecJson.Write(spec);
            if (old is null || old.Deleting || old.SpecJson != json)
            {
                var item = ComponentCommands.PutNew(transaction, old, spec, json, isRollback);
                transaction.Put(
                    item with
                    {
                        Stopped = owner.Stopped,
                        Update = item.Update with { IsPaused = owner.Update.IsPaused },
                    }
                );
            }
        }

        Delete(transaction, owner.Name, except: [.. wanted.Select(spec => spec.Name)]);
    }

    /// <summary>
    /// Deletes the components derived from an owner component. Their versions are not retained, because a rollback of the owner
    /// creates them again.
    /// </summary>
    public static void Delete(StateTransaction transaction, string owner, IReadOnlyList<string> except)
    {
        foreach (var derived in Active(transaction, owner).Where(item => !except.Contains(item.Name)))
        {
            ComponentCommands.Delete(transaction, derived, DataRetention.Purged);
        }
    }

    /// <summary>
    /// When a whole component is stopped, started, paused or restarted, applies the same change to the components derived from
    /// it.
    /// </summary>
    public static void Change(StateTransaction transaction, ChangeComponent command)
    {
        foreach (var derived in Active(transaction, command.Name))
        {
            var forwarded = new ChangeComponent(command) { Name = derived.Name, Promote = false };
            forwarded.Restart.Clear();
            ComponentCommands.Change(transaction, derived, forwarded);
        }
    }

    /// <summary>
    /// Handles a failed update of a component that was generated from another component (its owner). Returns the owner and the
    /// version to roll the owner back to. Returns null if the owner has since been updated again, or has no earlier version.
    /// </summary>
    /// <param name="target">The version of the derived component that last ran.</param>
    public static (Component Owner, ComponentVersion Previous)? FindOwnerRollback(
        ComponentTables running,
        Component failed,
        ComponentVersion target
    )
    {
        var working = RuntimeSpec.Fingerprint(target.Spec, withFiles: true);
        var isSameProgram = working == RuntimeSpec.Fingerprint(failed.Spec, withFiles: true);
        if (isSameProgram || running.Components.GetValueOrDefault(failed.Spec.Owner) is not { Update.IsTrial: false } owner)
        {
            return null;
        }

        var previous = running
            .Versions.ForComponent(owner.Name)
            .Where(version => version.Outcome != VersionOutcome.Failed && HasWorkingCopies(version.Spec))
            .OrderBy(version => version.Outcome == VersionOutcome.Ran)
            .LastOrDefault();
        return previous is null ? null : (owner, previous);

        bool HasWorkingCopies(ComponentSpec spec) =>
            SpreadParts.Derive(spec).Any(derived => RuntimeSpec.Fingerprint(derived, withFiles: true) == working);
    }

    private static List<Component> Active(StateTransaction transaction, string owner) =>
        [.. transaction.State.Running.DerivedFrom(owner).Where(item => !item.Deleting)];

    /// <summary>
    /// Whether the name of a derived component is already used by an unrelated component. A deleted component still uses its name
    /// as long as its data can be restored.
    /// </summary>
    private static bool IsTaken(ComponentTables running, ComponentSpec derived)
    {
        var current = running.Components.GetValueOrDefault(derived.Name)?.Spec;
        var deleted = running.Versions.ForComponent(derived.Name) is [.., var last] ? last.Spec : null;
        return (current ?? deleted) is { } other && other.Owner != derived.Owner;
    }
}
