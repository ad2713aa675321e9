using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Keeps generated components in step with the component they come from (their owner). A generated component runs extra copies of
/// one service on other nodes; see <see cref="SpreadParts"/>. It changes in the same transaction as its owner, and operators
/// cannot change it directly.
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

        spec = SeparateParts.Split(state.Running, spec);
        if (SeparatePartRules.FindObstacle(state, spec) is { } obstacle)
        {
            return obstacle;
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
    /// Whether the component needs the private network. True if it has several services and one of them runs on more than one
    /// node, because that service must reach the others.
    /// </summary>
    public static bool NeedsNetwork(Component component) =>
        !component.Deleting
        && (
            component.Spec.Separate.Count > 0
            || (component.Spec.Parts.Count > 1 && component.Spec.Parts.Any(part => part.Nodes > 1))
        );

    public static string BelongsToOwner(ComponentSpec derived) =>
        $"{derived.Name} runs copies of a part of {derived.Owner} and is managed through that component; run the "
        + $"command for {derived.Owner}, or change '{(derived.Kind == MemberKind.Database ? "replicas" : "nodes")}' in its file";

    /// <summary>
    /// Creates, updates and deletes the generated components that run extra copies of the owner's services on other nodes. Does
    /// nothing while a new version of the owner is being tested. Other nodes thus get a version only after it has run its
    /// 'release' hook and been healthy.
    /// </summary>
    public static void Follow(StateTransaction transaction, Component owner, bool isRollback)
    {
        if (owner.Deleting)
        {
            return;
        }

        var wanted = SpreadParts.Derive(owner.Spec).Where(spec => !IsTaken(transaction.State.Running, spec)).ToList();

        // A separate part does not wait for the test, because the owner's new version needs it to become healthy.
        foreach (var spec in wanted.Where(spec => spec.Kind == MemberKind.Database || !owner.Update.IsTrial))
        {
            var old = transaction.State.Running.Components.GetValueOrDefault(spec.Name);
            var json = SpecJson.Write(spec);
            if (old is null || old.Deleting || old.SpecJson != json)
            {
                var item = ComponentCommands.PutNew(transaction, old, spec, json, isRollback);
                transaction.Put(
                    item with
                    {
                        Stopped = IsStopped(owner, spec),
                        Update = item.Update with { IsPaused = owner.Update.IsPaused },
                    }
                );
            }
        }

        if (!owner.Update.IsTrial)
        {
            Delete(transaction, owner.Name, except: [.. wanted.Select(spec => spec.Name)]);
        }

        if (transaction.State.Cluster!.ClusterVersion >= FeatureVersions.SingleServices)
        {
            FollowStops(transaction, owner);
        }
    }

    /// <summary>
    /// Stops and starts the generated components with their services. Stopped copies on other nodes have the previous version
    /// while the owner tests a new one, so they start afterwards.
    /// </summary>
    public static void FollowStops(StateTransaction transaction, Component owner)
    {
        foreach (var derived in Active(transaction, owner.Name).Where(item => item.Stopped != IsStopped(owner, item.Spec)))
        {
            if (!derived.Stopped || derived.Spec.Kind == MemberKind.Database || !owner.Update.IsTrial)
            {
                ComponentCommands.Change(
                    transaction,
                    derived,
                    new ChangeComponent { Name = derived.Name, Stopped = !derived.Stopped }
                );
            }
        }
    }

    /// <summary>
    /// Deletes the components that were generated from the owner component. Their versions are not kept, because a rollback of
    /// the owner generates them again.
    /// </summary>
    public static void Delete(StateTransaction transaction, string owner, IReadOnlyList<string> except)
    {
        foreach (var derived in Active(transaction, owner).Where(item => !except.Contains(item.Name)))
        {
            // The data of a separate part stays until its owner is purged.
            ComponentCommands.Delete(
                transaction,
                derived,
                derived.Spec.Kind == MemberKind.Database ? DataRetention.Stays : DataRetention.Purged
            );
        }
    }

    /// <summary>
    /// Applies a stop, start, pause or restart of a component to its generated components too. These run extra copies of its
    /// services on other nodes.
    /// </summary>
    public static void Change(StateTransaction transaction, ChangeComponent command)
    {
        foreach (var derived in Active(transaction, command.Name))
        {
            var forwarded = new ChangeComponent(command) { Name = derived.Name, Promote = false };
            forwarded.Restart.Clear();
            if (transaction.State.Running.Components[command.Name].StoppedParts.Contains(derived.Spec.Parts[0].Name))
            {
                forwarded.ClearStopped();
            }

            ComponentCommands.Change(transaction, derived, forwarded);
        }
    }

    /// <summary>
    /// Finds what to roll back when the update of a generated component, such as 'shop.web', fails. Returns the original
    /// component ('shop') and its version to restore. Returns null if the original was updated again or has no earlier version.
    /// </summary>
    /// <param name="target">The last version of the failed, generated component that ran successfully.</param>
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
    /// Whether an unrelated component already has the name that a generated component needs. A deleted component keeps its name
    /// as long as its data can be restored.
    /// </summary>
    private static bool IsTaken(ComponentTables running, ComponentSpec derived)
    {
        var current = running.Components.GetValueOrDefault(derived.Name)?.Spec;
        var deleted = running.Versions.ForComponent(derived.Name) is [.., var last] ? last.Spec : null;
        return (current ?? deleted) is { } other && other.Owner != derived.Owner;
    }

    private static bool IsStopped(Component owner, ComponentSpec derived) =>
        owner.Stopped || owner.StoppedParts.Contains(derived.Parts[0].Name);
}
