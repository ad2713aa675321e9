using Pryvd.Model.Schema;

namespace Pryvd.Model.Components;

/// <summary>
/// Selects the fields of a spec that are used to start a process. Only a change to these fields requires a restart. Changes to
/// the count, placement, checks, routes and delays do not. <see cref="SpecFields"/> classifies each field.
/// </summary>
public static class RuntimeSpec
{
    /// <summary>
    /// Returns a fingerprint of the spec's runtime settings. Specs with equal fingerprints start identical processes.
    /// </summary>
    /// <param name="withFiles">
    /// Whether the fingerprint covers files whose change requires a restart. Until 0.6: nodes of version 0.3 leave these files
    /// out of the fingerprint, so pass false while the cluster has such nodes.
    /// </param>
    public static string Fingerprint(ComponentSpec spec, bool withFiles = false) =>
        SpecJson.Write(
            RuntimeFieldsOf(spec, withFiles) with
            {
                // Include the health checks of each service (part), because they determine when dependent parts start.
                Parts = [.. spec.Parts.Select(part => RuntimeFieldsOf(part, withFiles) with { Checks = part.Checks })],
                // The exact number of followers does not affect how the primary is started.
                Replicas = Math.Min(spec.Replicas, 2),
                // The data policies 'move' and 'wait' both leave the data folder where it is, so switching between them needs no
                // restart.
                Home = spec.Home == HomePolicy.Move ? HomePolicy.Wait : spec.Home,
            }
        );

    private static ComponentSpec RuntimeFieldsOf(ComponentSpec spec, bool withFiles) =>
        SpecFields.WithoutHotReloadable(spec) with
        {
            // Ignore these two port settings. The node's firewall applies changes to them without restarting the process.
            Ports = [.. spec.Ports.Select(port => port with { Internal = null, Exposure = PortExposure.Default })],
            // An image is identified by its id, not by its name or source file.
            Artifact = spec.Image is null ? spec.Artifact : null,
            Image = spec.Image is { } image ? image with { Name = "" } : null,
            // Include only the file settings that require a restart. File contents can be updated while the process runs, but a
            // container's mount points and writable files are fixed at start. If a file is configured to restart the process, a
            // change to it is rolled out like an update.
            Files =
            [
                .. withFiles ? spec.Files.Where(file => file.OnChange == FileChange.Restart) : [],
                .. spec
                    .Files.Where(file => file.Mount.Length > 0 || file.IsWritten)
                    .Select(file => new FileSpec(
                        file.Path,
                        file.IsWritten ? file.Template : "",
                        FileSpec.DefaultMode,
                        null,
                        FileChange.Nothing,
                        "",
                        []
                    )
                    {
                        Mount = file.Mount,
                        IsWritten = file.IsWritten,
                    }),
            ],
        };

    /// <summary>
    /// Returns the fingerprint of the runtime settings of one service (part) of a component. For a container, the fingerprint
    /// includes the names and addresses of all other parts, because they are passed to the container.
    /// </summary>
    private static string Fingerprint(ComponentSpec spec, ComponentSpec part, bool withFiles) =>
        Fingerprint(spec with { Parts = [part] }, withFiles)
        + (
            part.Image is null
                ? ""
                : string.Join(
                    ' ',
                    spec.Parts.Select(other =>
                        $"{other.Name}:{other.Image is null}:{other.Network}:{string.Join(',', other.Names)}"
                        + (other.Address.Length > 0 ? $":{other.Address}" : "")
                    )
                )
        );

    /// <summary>
    /// Returns the services (parts) that keep running when an instance is assigned a new spec, each with the spec version in
    /// which it last changed. See <see cref="Assignment.Unchanged"/>.
    /// </summary>
    public static IReadOnlyDictionary<string, long> UnchangedParts(
        Assignment assignment,
        ComponentSpec spec,
        long runVersion,
        bool withFiles = false
    )
    {
        var same = new SortedDictionary<string, long>(StringComparer.Ordinal);
        foreach (var part in spec.Parts)
        {
            if (
                assignment.RunVersionOf(part.Name) is var version
                && version != runVersion
                && assignment.Spec.Parts.FirstOrDefault(previous => previous.Name == part.Name) is { } previous
                && Fingerprint(assignment.Spec, previous, withFiles) == Fingerprint(spec, part, withFiles)
            )
            {
                same[part.Name] = version;
            }
        }

        return same;
    }

    /// <summary>
    /// Returns the version number that identifies the spec's runtime settings. If the component or one of its instances already
    /// has the same runtime settings, that existing number is reused.
    /// </summary>
    /// <param name="before">The current component, or null if it does not exist.</param>
    /// <param name="version">
    /// The spec's new version number. It is returned if no existing version has the same runtime settings.
    /// </param>
    public static long VersionOf(
        ComponentSpec spec,
        long version,
        Component? before,
        AssignmentTable assignments,
        bool withFiles = false
    )
    {
        var part = Fingerprint(spec, withFiles);
        if (before is not null && Fingerprint(before.Spec, withFiles) == part)
        {
            return before.RunVersion;
        }

        var assignment = assignments
            .ForComponent(spec.Name)
            .DistinctBy(item => item.RunVersion)
            .FirstOrDefault(item => Fingerprint(item.Spec, withFiles) == part);
        return assignment?.RunVersion ?? version;
    }
}
