using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>
/// Decides when the old code of a compose project may return after a failed update. Many programs convert their data when a new
/// version starts, and the old version would then misread it. Commands use these rules, so their results must not change.
/// </summary>
internal static class Upgrades
{
    public static bool IsComposeProject(ClusterState state, string project) =>
        state.Vars.Find(new VarName(VarScope.ForComponent(project), Specs.Compose.ProjectRecord.Key)) is not null;

    /// <summary>Whether a return to the target is safe only if the services at risk have not touched any data.</summary>
    public static bool NeedsInspection(ClusterState state, Component component, ComponentSpec target) =>
        !component.RollsBackData && NeedsInspection(state, component.Spec, target);

    /// <inheritdoc cref="NeedsInspection(ClusterState, Component, ComponentSpec)"/>
    public static bool NeedsInspection(ClusterState state, ComponentSpec spec, ComponentSpec target) =>
        spec is { Kind: MemberKind.Main, EffectiveUpdatePolicy.RollbackScope: RollbackScope.Default }
        && IsComposeProject(state, spec.Name)
        && ServicesAtRisk(target, spec).Any();

    /// <summary>Whether the automatic rollback of a failed version shows that none of its new programs has touched data.</summary>
    public static bool IsProvenHarmless(ClusterState state, ComponentSpec failed, ComponentSpec restored) =>
        failed.EffectiveUpdatePolicy.RollbackScope == RollbackScope.Default
        && IsComposeProject(state, failed.Name)
        && ChangedServices(restored, failed).Count() == ServicesAtRisk(restored, failed).Count();

    /// <summary>Whether the instance's node takes a restore point before the first process of the update.</summary>
    public static bool NeedsRestorePoint(Component component, Assignment assignment, ComponentSpec proven) =>
        !component.RollsBackData
        && assignment.Spec.Kind == MemberKind.Main
        && (DataSet.HasFiles(proven) ? assignment.HomeMade : proven.HasDatabases)
        && ChangedServices(proven, assignment.Spec).Any();

    /// <summary>Returns why the data of a failed update can never return by itself with these specs, or null.</summary>
    public static string? FindReturnObstacle(ComponentSpec proven, ComponentSpec next)
    {
        if (proven.HasDatabases || next.HasDatabases)
        {
            return "the project's database runs apart";
        }

        return DataSet.HasFiles(proven) ? Gates.FindWayOut(next) : "the project had no volume to copy";
    }

    /// <summary>Returns why the instance's data cannot return to the restore point of a version now, or null.</summary>
    public static string? FindReturnObstacle(ClusterState state, Assignment assignment, long version)
    {
        if (assignment.Rollback.Copy is not { ReturnedMs: 0 } point || point.DataVersion != version)
        {
            return "it has no restore point";
        }

        if (assignment.History.ReplacedMs > point.SnapshotTimeMs)
        {
            return "its data was replaced after the restore point";
        }

        return state.Nodes.Find(point.Node) is { IsRemoved: false, IsUnresponsive: false }
            ? null
            : "the node with its restore point is down";
    }

    /// <summary>Returns the services that get another image, command or mounted code.</summary>
    public static IEnumerable<PartSpec> ChangedServices(ComponentSpec proven, ComponentSpec next) =>
        next.Parts.Where(part =>
            proven.Parts.FirstOrDefault(old => old.Name == part.Name) is not { } old
            || !ProgramOf(old).SequenceEqual(ProgramOf(part))
        );

    /// <summary>
    /// Returns the changed services whose old version may be unable to read what the new one writes. A file that runs both versions
    /// at once, or a migration beside the old version, says that it can.
    /// </summary>
    public static IEnumerable<string> ServicesAtRisk(ComponentSpec proven, ComponentSpec next)
    {
        var changed = ChangedServices(proven, next).ToList();
        var migrations = changed.FindAll(part => ReleaseSteps.IsStep(next, part.Name));
        return changed
            .Where(part => part is { StartsFirst: false, Nodes: 1 } && !migrations.Exists(step => IsMigratedBy(part, step)))
            .Select(part => part.Name);
    }

    private static bool IsMigratedBy(PartSpec part, PartSpec step) =>
        part.Image?.Id == step.Image?.Id || part.After.GetValueOrDefault(step.Name) == PartStage.Done;

    private static IEnumerable<string?> ProgramOf(PartSpec part) =>
        [
            part.Image?.Id ?? part.Artifact?.Sha256,
            .. part.Container.GetValueOrDefault(ContainerSettings.Entrypoint, []),
            .. part.Command,
            .. part.Bundles.Select(bundle => bundle.Sha256),
            .. part.Files.Where(file => file.Mount.Length > 0).Select(file => file.Template),
        ];
}
