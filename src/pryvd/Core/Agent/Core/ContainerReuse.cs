using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Agent.Core;

/// <summary>Decides which containers are started again with their own files, as under docker compose.</summary>
internal static class ContainerReuse
{
    /// <summary>A later attempt uses the regular slot, because the spare ports may be the reason for the failures.</summary>
    private const int MaxFailedStarts = 5;

    /// <summary>Returns the value for <see cref="ContainerRequest.Keep"/>, which changes with the variables and secrets.</summary>
    public static string KeepOf(Assignment assignment, Configuration configuration)
    {
        // Scheduled runs would pile up temporary files, and the role of a replica is part of its container's environment.
        if (
            assignment is { IsAuxiliary: true } or { Spec.Schedule: not null }
            || assignment.Parent?.Spec is { Schedule: not null } or { Kind: MemberKind.Database }
        )
        {
            return "";
        }

        return configuration.ContentHashes.GetValueOrDefault(Configuration.StableStartKey)
            ?? configuration.ContentHashes.GetValueOrDefault(Configuration.StartKey, "none");
    }

    /// <summary>Returns the alternate slot if an update has left the part's container there.</summary>
    public static ContainerSlot SlotOf(InstanceRuntime runtime) =>
        runtime
            is {
                LastEnd: { Slot: ContainerSlot.Alternate, Kept.Length: > 0 } last,
                Assignment: { IsAuxiliary: false, Spec.StartsFirst: true } assignment
            }
        && runtime.BelongsToAssignment(last)
        && last.SpecVersion == assignment.RunVersion
        && runtime.StartFailure is not { Failures: >= MaxFailedStarts }
            ? ContainerSlot.Alternate
            : ContainerSlot.None;

    /// <summary>
    /// A kept container learns of newer host names only shortly after its start. That is too late for a task, and may be why a
    /// service keeps crashing.
    /// </summary>
    public static bool NeedsCurrentHosts(InstanceRuntime runtime) =>
        runtime.Crashes.IsLoop || RunOnce.AppliesTo(runtime.Assignment!.Spec);
}
