namespace Pryvd.Model.Components;

/// <summary>
/// Detects replicas that do not replicate. pryvd only assigns roles and copies no data between replicas. A program that ignores
/// its role is a healthy follower with an empty volume, and promoting that follower would discard all data.
/// </summary>
public static class ReplicationCheck
{
    private static readonly string[] RoleHooks = [HookNames.Follow, HookNames.Promote, HookNames.Demote, HookNames.Position];
    private static readonly string[] RoleVariables = [InstanceVariables.Role, InstanceVariables.Primary, InstanceVariables.Copy];
    private static readonly string[] RoleProperties = ["instance.role", "instance.primary"];

    /// <summary>
    /// Whether the spec has replicas of containers with volumes, and nothing in it refers to their roles. Other programs are
    /// trusted, because they are usually started by a script that was written for pryvd and is not part of the spec.
    /// </summary>
    public static bool IsMissing(ComponentSpec spec) =>
        spec is { IsReplicated: true, KeepsData: true }
        && !RoleHooks.Any(spec.Hooks.ContainsKey)
        && spec.ProcessSpecs.Any(process => process.Image is { Data.Count: > 0 })
        && spec.ProcessSpecs.All(process => process.Image is not null && !UsesRole(process));

    /// <summary>
    /// Whether the followers of this replica's primary lack its data. The primary's spec decides during an update.
    /// </summary>
    public static bool IsMissing(ClusterState state, Assignment replica) =>
        state.Running.Assignments.PrimaryOf(replica.Instance) is { } primary && IsMissing(primary.Spec);

    /// <summary>
    /// Validates a new file. This is not one of the <see cref="SpecRules"/>, because stored specs must stay valid.
    /// </summary>
    public static IEnumerable<SpecError> Validate(ComponentSpec spec)
    {
        if (IsMissing(spec))
        {
            yield return new SpecError(
                "replicas",
                $"'replicas' does not copy volumes, and nothing in {spec.Name} replicates them, so a failover would start "
                    + "without the data. To keep a copy on another node, write 'home: standby' instead. To run a service "
                    + "without data on more nodes, give it 'nodes: 2'. For PostgreSQL, put 'replicas' under the x-pryvd of "
                    + "that service, or see examples/postgres. If the image does replicate, add the hook 'promote' or use ${PRYVD_ROLE} in "
                    + "'environment' (in a compose file, under the service's x-pryvd)"
            );
        }
    }

    private static bool UsesRole(ProcessSpec process)
    {
        var texts = process
            .Command.Concat(process.Container.GetValueOrDefault(ContainerSettings.Entrypoint, []))
            .Concat(process.Environment.Values)
            .Concat(process.Files.Select(file => file.Template));
        return texts.Any(text => Mentions(text, RoleVariables))
            || process.Files.Any(file => !file.IsText && Mentions(file.Template, RoleProperties));
    }

    private static bool Mentions(string text, string[] names) => names.Any(name => text.Contains(name, StringComparison.Ordinal));
}
