using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>
/// Derives the spec of a clone from the original component, and maps the clone's instances to the original's instances.
/// </summary>
public static class Clones
{
    /// <summary>With this adjustment, the kernel kills a clone before any other process when memory runs out.</summary>
    private const string OomScore = "1000";

    private const string HostNamespace = "host";

    /// <summary>
    /// Container settings that are not allowed in an isolated clone, because they need a network or could mount the original
    /// component's files.
    /// </summary>
    private static readonly string[] NetworkSettings = ["dns", "dns_search", "dns_opt", ContainerSettings.Shares];

    /// <summary>
    /// Returns the spec for a clone of a component. The clone runs the same programs as the original, but has no routes,
    /// schedule, standby copy, replicas or backups.
    /// </summary>
    public static ComponentSpec SpecOf(ComponentSpec original, string name, bool isIsolated)
    {
        original = SeparateParts.ForClone(original);
        var fixedPorts = original
            .Ports.Where(port => isIsolated && port is { Fixed: not null, Inside: null })
            .ToDictionary(port => port.Name, port => port.Fixed!.Value);
        return ProgramOf(original, isIsolated) with
        {
            Name = name,
            Cloned = new CloneSpec(original.Name)
            {
                IsIsolated = isIsolated,
                IsPrimary = original.IsReplicated,
                Ports = new SortedDictionary<string, int>(fixedPorts, StringComparer.Ordinal),
            },
            Parts = [.. original.Parts.Select(part => ProgramOf(part, isIsolated))],
            Ports = [.. original.Ports.Select(port => PortOf(port, isIsolated))],
            Routes = [],
            Traffic = "",
            Schedule = null,
            Replicas = 1,
            Backup = false,
            StandbyMs = original.KeepsData ? 0 : null,
            StandbyAfterMs = null,
            StandbyMaxLossMs = null,
            Home = original.Home == HomePolicy.Standby ? HomePolicy.Wait : original.Home,
            Priority = 0,
            Update = original.Update is { } policy ? policy with { Canary = 0, Rollback = true, RollsBackData = false } : null,
        };
    }

    /// <summary>Returns why a clone of this spec cannot be isolated, or null if it can.</summary>
    public static string? FindIsolationObstacle(ComponentSpec spec)
    {
        spec = spec.WithAllParts();

        if (spec.Driver == Driver.Systemd)
        {
            return "the component runs as a systemd unit";
        }

        if (spec.Parts.Any(part => part.Image is null) && spec.Parts.Any(part => part.Image is not null))
        {
            return "the component mixes containers and plain processes, which communicate through the node's network";
        }

        if (spec.Parts.FirstOrDefault(part => part.Network == PartNetwork.Node) is { } onNode)
        {
            return $"its part {onNode.Name} uses the host network";
        }

        return spec.ProcessSpecs.Any(HasHostAccess)
            ? "a container is privileged, or shares processes or memory with the node"
            : null;
    }

    /// <summary>Returns the differences between a clone and its original that could surprise an operator.</summary>
    public static IEnumerable<string> Notes(ComponentSpec original, bool isIsolated)
    {
        if (original.Schedule is not null)
        {
            yield return "The clone has no schedule: it runs once, immediately.";
        }

        if (original is { IsReplicated: true, Kind: not MemberKind.Database })
        {
            yield return "The clone is a primary without replicas, so writes that wait for a replica never complete.";
        }

        var hasMounts = original.ProcessSpecs.Any(program =>
            program.Container.ContainsKey(ContainerSettings.Machine) || program.Container.ContainsKey(ContainerSettings.Shares)
        );
        if (isIsolated && hasMounts)
        {
            yield return "Folders of the machine are read-only in the clone. The machine's sockets and network shares are not mounted.";
        }

        if (isIsolated && NodeAccess.NamesIn(original).ToList() is [_, ..] withheld)
        {
            yield return $"The clone does not get the access to the machine that '{string.Join("', '", withheld)}' gives the original.";
        }

        if (isIsolated && original.Count > 1)
        {
            yield return "Each instance of the clone is isolated on its own, so the instances cannot reach each other.";
        }

        if (!isIsolated && hasMounts)
        {
            yield return "The clone mounts the same folders of the machine and network shares as the original, and can change "
                + "the original's files in them.";
        }
    }

    /// <summary>Returns the name of a clone that pryvd creates by itself.</summary>
    public static string NameOf(string original, string suffix) =>
        original[..Math.Min(original.Length, SpecLimits.NameCharacters - suffix.Length)] + suffix;

    /// <summary>Returns why a new clone cannot have this name, or null if it can.</summary>
    public static string? FindNameConflict(ComponentTables running, string name)
    {
        if (running.Components.TryGetValue(name, out var existing))
        {
            return existing.Spec.Cloned is null
                ? $"component {name} exists already and is not a clone; choose another name for the clone"
                : $"component {name} exists already; 'pryvd component delete {name} --purge' deletes it with its data";
        }

        return running.Deleted.GetValueOrDefault(name) is { DataRetention: not DataRetention.Purged }
            ? $"the deleted component {name} still has data; 'pryvd component delete {name} --purge' deletes that data"
            : null;
    }

    /// <summary>
    /// Checks a spec change against the rules for clones. Returns the reason why the change is forbidden, or null if it is
    /// allowed.
    /// </summary>
    /// <param name="current">Null for a new component.</param>
    public static string? FindForbiddenChange(ComponentSpec? current, ComponentSpec next)
    {
        if (current?.Cloned is null)
        {
            return next.Cloned is null ? null : $"{next.Name} is not a clone; 'pryvd component clone' creates one with its data";
        }

        if (next.Cloned?.Of != current.Cloned.Of)
        {
            return $"{next.Name} is a clone of {current.Cloned.Of}, and its file must keep the 'clone' key; start from the "
                + $"output of 'pryvd component export {next.Name}'";
        }

        return next.KeepsData && next.Count > current.Count
            ? $"{next.Name} is a clone, and has no data for more than {current.Count} instances"
            : null;
    }

    /// <summary>Returns the component from which a clone was copied. Any other name is returned unchanged.</summary>
    public static string OriginalOf(ClusterState state, string component) =>
        state.Running.Components.GetValueOrDefault(component)?.Spec.Cloned?.Of ?? component;

    /// <summary>
    /// Maps an instance of a cloned component to the original instance that it was copied from. Any other instance is returned
    /// unchanged.
    /// </summary>
    public static InstanceId OriginOf(ClusterState state, InstanceId instance) =>
        instance with
        {
            Component = OriginalOf(state, instance.Component),
        };

    /// <summary>
    /// Returns the instances that were cloned from the given instance. This includes instances of deleted clones whose data is
    /// still retained.
    /// </summary>
    public static IEnumerable<InstanceId> InstancesFrom(ClusterState state, InstanceId origin) =>
        state
            .Running.Versions.All.Where(version => version.Spec.Cloned?.Of == origin.Component)
            .Select(version => new InstanceId(version.Component, origin.Ordinal))
            .Distinct();

    private static bool HasHostAccess(ProcessSpec program) =>
        program.Container.ContainsKey("privileged")
        || program.Container.ContainsKey("pid")
        || program.Container.GetValueOrDefault("ipc") is [HostNamespace];

    /// <summary>
    /// Returns the port settings that a clone uses in place of the original component's. A fixed port number is kept if the clone
    /// is not isolated and listens directly on the node. Such a clone must run on a different node than the original to avoid a
    /// port conflict.
    /// </summary>
    private static PortSpec PortOf(PortSpec port, bool isIsolated)
    {
        var closed = port with { Exposure = PortExposure.Default, Address = "" };
        if (isIsolated)
        {
            return closed with { Fixed = null, IsLocal = false };
        }

        return port.Inside is null ? closed : closed with { Fixed = null, IsLocal = true };
    }

    /// <summary>
    /// Adapts a program's spec for a clone. Removes the labels, because proxies derive routes from them. Also removes fixed
    /// addresses and shared networks, because other components must keep finding the original under its addresses and names.
    /// </summary>
    private static T ProgramOf<T>(T program, bool isIsolated)
        where T : ProcessSpec
    {
        var settings = new SortedDictionary<string, IReadOnlyList<string>>(
            program.Container.ToDictionary(),
            StringComparer.Ordinal
        );
        settings.Remove(ContainerSettings.Labels);
        if (program.Image is not null)
        {
            settings["oom_score_adj"] = [OomScore];
        }

        if (isIsolated)
        {
            Array.ForEach(NetworkSettings, name => settings.Remove(name));
            settings.Remove(ContainerSettings.Machine, out var mounts);
            var readOnly = (mounts ?? []).Select(HostMount.Parse).Where(mount => !MayBeSocket(mount.Source)).ToList();
            if (readOnly.Count > 0)
            {
                settings[ContainerSettings.Machine] =
                [
                    .. readOnly.Select(mount => $"{mount with { Options = HostMount.ReadOnly }}"),
                ];
            }
        }

        return program with
        {
            Container = settings,
            Address = "",
            Networks = [],
            AllowFrom = [],
            UpdateOrder = UpdateOrder.StopFirst,
        };
    }

    /// <summary>
    /// Returns true if the path may be a Unix socket or contain one. An isolated clone must not mount these paths, because a
    /// program can connect to a socket even on a read-only mount.
    /// </summary>
    private static bool MayBeSocket(string path) =>
        path.EndsWith(".sock", StringComparison.Ordinal)
        || $"{path}/".StartsWith("/run/", StringComparison.Ordinal)
        || $"{path}/".StartsWith("/var/run/", StringComparison.Ordinal);
}
