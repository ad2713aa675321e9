namespace Pryvd.Model.Components;

/// <summary>
/// Builds the assignments of one-off containers, in which operators run commands beside the services. Only the node knows of
/// them. Its agent treats each as a part of the instance, so the instance's lease, snapshots and moves cover it.
/// </summary>
public static class OneOffs
{
    /// <summary>The part names of the one-off containers that an instance can have at a time. Each has its own address.</summary>
    public static readonly IReadOnlyList<string> Names = ["pryvd-run-1", "pryvd-run-2", "pryvd-run-3", "pryvd-run-4"];

    /// <param name="service">The settings of the container, which the instance need not have.</param>
    /// <param name="sequence">Greater than that of any earlier container with this name.</param>
    public static Assignment Create(Assignment parent, PartSpec service, string name, long sequence) =>
        parent with
        {
            Instance = parent.Instance with { Part = name },
            Owner = parent.Instance with { Part = service.Name },
            Parent = parent,
            Restart = sequence,
            RestartsChanged = false,
            Verify = 0,
            Previous = null,
            Spec = PartAssignments.SpecOf(parent.Spec, service) with
            {
                Checks = [RunOnce.Check],
                Restart = RestartPolicy.Default with { Retries = 0 },
                Schedule = null,
                Ports = [],
                Routes = [],
                Hooks = new Dictionary<string, HookSpec>(),
                Update = null,
                UpdateOrder = default,
            },
        };

    /// <summary>
    /// Whether a one-off container may keep running in the instance as it is now. It must end with the instance's right to
    /// write, and when its address may go to a service.
    /// </summary>
    public static bool Fits(Assignment oneOff, Assignment? parent) =>
        parent is { Wanted: true }
        && (parent.Node, parent.Generation, parent.IsLeased) == (oneOff.Node, oneOff.Generation, oneOff.IsLeased)
        && AddressesOf(parent.Spec) == AddressesOf(oneOff.Parent!.Spec);

    private static (int Services, int StandIns, bool HasRelease) AddressesOf(ComponentSpec spec) =>
        (spec.PartProcesses.Count(), StandIns.OwnersIn(spec).Count(), spec.Hooks.ContainsKey(HookNames.Release));
}
