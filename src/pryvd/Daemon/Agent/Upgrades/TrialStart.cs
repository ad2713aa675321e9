using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Upgrades;

/// <summary>The ways to data that one service of a version on trial has had since its first start.</summary>
/// <param name="Time">Precedes its first process, and follows the preparation of its folders.</param>
/// <param name="Mounts">Includes the folders and files of the node.</param>
/// <param name="Untraceable">A way that leaves no trace, as the object of a sentence. Null if it has none.</param>
internal sealed record TrialStart(
    string Service,
    DateTimeOffset Time,
    long BootMs,
    IReadOnlyList<ContainerMount> Mounts,
    string? Untraceable
)
{
    public static TrialStart From(Assignment program, StartRequest request, DateTimeOffset now, long bootMs)
    {
        var settings = request.Container?.Settings ?? program.Spec.Container;
        var nodeMounts = HostMount
            .AllIn(settings)
            .Select(item => new ContainerMount(item.Source, item.Target, item.IsReadOnly))
            .ToList();
        var untraceable = request.Container switch
        {
            null or { Network: null } => "the node's network",
            { Network.Mode: not ("" or PartNetwork.None) } => "the network of another service",
            _ when program.IsOneOff => "a command that a user has run",
            _ when settings.ContainsKey(ContainerSettings.Shares) => "a network share",
            _ when settings.ContainsKey("devices") || settings.ContainsKey("privileged") => "a device",
            _ => nodeMounts.Find(mount => !mount.IsReadOnly) is { } mount ? $"the node's {mount.Source}" : null,
        };
        return new TrialStart(program.Service, now, bootMs, [.. request.Container?.Mounts ?? [], .. nodeMounts], untraceable);
    }
}
