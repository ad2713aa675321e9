using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Namespaces;

/// <summary>The memory of a namespace is the sum of the limits of its containers, each of which the kernel enforces.</summary>
internal static class NamespaceMemory
{
    /// <summary>The limit of a container whose file sets none, in a namespace with a memory limit.</summary>
    public const int DefaultMb = 256;

    public static int MbOf(ProcessSpec process) =>
        Math.Max(process.Resources.MemoryMb, process.Limits.MemoryMb > 0 ? process.Limits.MemoryMb : DefaultMb);

    public static long MbOf(ClusterState state, ComponentSpec spec)
    {
        var instances = spec.OnEachNode ? state.Nodes.Active.Count() : spec.Copies;
        return instances * (spec.Parts.Count == 0 ? MbOf(spec) : spec.Parts.Sum(part => (long)part.Count * MbOf(part)));
    }

    /// <summary>Generated components are counted from their owner's spec, because they follow it only after its trial.</summary>
    public static long UsedMb(ClusterState state, string space) =>
        state.ComponentsIn(space).SelectMany(component => Project.MemberSpecsOf(component.Spec)).Sum(spec => MbOf(state, spec));

    /// <summary>Returns why a change is too large, or null. A namespace above its limit may still be updated and shrink.</summary>
    public static string? FindExcess(ClusterState before, ClusterState after, string space) =>
        before.Settings.Namespaces.ContainsKey(space)
            ? FindExcess(before, space, UsedMb(after, space) - UsedMb(before, space))
            : null;

    public static string? FindExcess(ClusterState state, string space, long addedMb)
    {
        var limitMb = state.Settings.Namespaces.GetValueOrDefault(space)?.MemoryMb ?? 0;
        var neededMb = UsedMb(state, space) + addedMb;
        return limitMb == 0 || addedMb <= 0 || neededMb <= limitMb
            ? null
            : $"the namespace {space} would need {neededMb} MiB of memory, but its limit is {limitMb} MiB. A container without a "
                + $"limit counts as {DefaultMb} MiB. Lower the limits in the file, or run 'pryvd namespace update {space} --memory SIZE'";
    }

    /// <summary>One-off containers may use the memory of the services of their own project that do not run.</summary>
    /// <param name="others">The one-off containers that the node already runs.</param>
    public static string? FindExcess(ClusterState state, Assignment oneOff, IEnumerable<Assignment> others)
    {
        var space = NamespaceName.OfComponent(oneOff.Instance.Component);
        long ExcessOf(IGrouping<InstanceId, Assignment> containers)
        {
            var parent = containers.Last().Parent!;
            var idle = parent.Spec.Parts.Where(part =>
                parent.IsStopped(part.Name) || part.Schedule is not null || RunOnce.AppliesTo(new ComponentSpec(part))
            );
            return Math.Max(0, containers.Sum(item => (long)MbOf(item.Spec)) - idle.Sum(part => (long)part.Count * MbOf(part)));
        }

        var all = others.Append(oneOff).Where(item => NamespaceName.OfComponent(item.Instance.Component) == space);
        return FindExcess(state, space, all.GroupBy(item => item.Instance.Parent).Sum(ExcessOf));
    }
}
