namespace Pryvd.Model.Components;

/// <summary>
/// Chooses whether an update starts a compose service's new container before stopping the old one. Also finds updates that would
/// leave a host name without a healthy instance.
/// </summary>
public static class UpdateOrders
{
    /// <summary>
    /// A deployed service keeps its order. A new one stops first, as under compose, because two versions would both run its timers.
    /// A routed service that writes no data starts first only if its file runs it several times anyway.
    /// </summary>
    /// <param name="current">The spec stored in the cluster, or null for a new project.</param>
    public static ComponentSpec WithComposeDefaults(ComponentSpec spec, ComponentSpec? current)
    {
        return spec with { Parts = [.. spec.Parts.Select(WithOrder)] };

        PartSpec WithOrder(PartSpec process)
        {
            var before = current?.ProcessSpecs.FirstOrDefault(other => other.Name == process.Name);
            var startsFirst =
                process is { UpdateOrder: UpdateOrder.Default, Image: not null, Network: "" }
                && (before?.StartsFirst == true || (before is not { UpdateOrder: UpdateOrder.Default } && RunsSeveral(process)))
                && HostsOf(spec, process).Any()
                && !StandIns.WritesData(process)
                && SpecRules.FindStartFirstObstacle(spec, process) is null;
            return startsFirst ? process with { UpdateOrder = UpdateOrder.StartFirst } : process;
        }
    }

    private static bool RunsSeveral(PartSpec service) => service.Nodes > 1 || service.Count > 1;

    /// <summary>Returns a message for each process whose update would leave a host name without a healthy instance.</summary>
    public static IEnumerable<string> FindGaps(ComponentTables running, ComponentSpec spec)
    {
        var serving = running.Assignments.ForComponent(spec.Name).Where(running.IsServing).ToList();
        if (serving.Count == 0 || serving.Count > spec.EffectiveUpdatePolicy.Parallel || spec.IsReplicated)
        {
            return [];
        }

        var old = serving[0];
        if (RuntimeSpec.Fingerprint(old.Spec, withFiles: true) == RuntimeSpec.Fingerprint(spec, withFiles: true))
        {
            return [];
        }

        var unchanged = RuntimeSpec.UnchangedParts(old, spec, runVersion: 0, withFiles: true);
        var changed = spec.ProcessSpecs.Where(process => !unchanged.ContainsKey(process.Name)).ToList();
        return changed
            .Where(process => HostsOf(spec, process).Any() && old.Spec.ProcessSpecs.Any(other => other.Name == process.Name))
            .Select(process => (Process: process, Cause: FindCause(old.Spec, spec, process, changed)))
            .Where(gap => gap.Cause is not null)
            .Select(gap => $"{HostsOf(spec, gap.Process).First()} is unavailable while {gap.Process.Name} restarts. {gap.Cause}");
    }

    private static string? FindCause(ComponentSpec old, ComponentSpec spec, ProcessSpec process, List<ProcessSpec> changed)
    {
        if (spec.EffectiveUpdatePolicy.RollsBackData)
        {
            return "With 'rollback: data', the project stops while its data is copied.";
        }

        if (process is { StartsFirst: false, Image: not null } && StandIns.WritesData(process))
        {
            return "The old version stops first, because it writes to a volume.";
        }

        if (!process.StartsFirst)
        {
            return SpecRules.FindStartFirstObstacle(spec, process) is { } obstacle
                ? $"The new version cannot start before the old one stops: {obstacle}."
                : "If the old and the new version may run at the same time, set 'update_order: start_first' for it (in a "
                    + "compose file: 'deploy: { update_config: { order: start-first } }').";
        }

        if (!PreviousRun.HaveSameParts(old, spec))
        {
            return "The new version cannot start before the old one stops, because services are added, removed or reordered.";
        }

        var steps = changed.FindAll(part => ReleaseSteps.IsStep(spec, part.Name));
        var needed = changed
            .Except(steps)
            .FirstOrDefault(part =>
                (process.After.ContainsKey(part.Name) && !part.StartsFirst)
                || steps.Exists(step => step.After.ContainsKey(part.Name))
            );
        return needed is null
            ? null
            : $"The new version cannot start before the old one stops, because {needed.Name} must be replaced first.";
    }

    internal static IEnumerable<string> HostsOf(ComponentSpec spec, ProcessSpec process) =>
        spec
            .Routes.Where(route =>
                spec.Parts.Count == 0 || spec.Ports.Any(port => port.Name == route.Port && port.Part == process.Name)
            )
            .Select(route => route.Host);
}
