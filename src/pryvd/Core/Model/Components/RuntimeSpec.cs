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
    /// Whether to include files whose change requires a restart. False for old log entries.
    /// </param>
    public static string Fingerprint(ComponentSpec spec, bool withFiles = false) =>
        SpecJson.Write(
            RuntimeFieldsOf(spec, withFiles) with
            {
                Parts = [.. spec.Parts.Select(part => RuntimeFieldsOf(part, withFiles))],
                // The exact number of followers does not affect how the primary is started.
                Replicas = Math.Min(spec.Replicas, 2),
                // Treat 'home: move' like 'home: wait'. Both leave the data folder where it is, so switching between them needs
                // no restart.
                Home = spec.Home == HomePolicy.Move ? HomePolicy.Wait : spec.Home,
                // The mirror is mounted while the instance is stopped.
                StandbyMs = Standbys.IsContinuous(spec) ? Standbys.Continuous : null,
            }
        );

    /// <summary>Includes the health checks, because they decide when dependent services start.</summary>
    private static PartSpec RuntimeFieldsOf(PartSpec part, bool withFiles) =>
        new(RuntimeFieldsOf(new ComponentSpec(part), withFiles)) { Checks = part.Checks };

    private static ComponentSpec RuntimeFieldsOf(ComponentSpec spec, bool withFiles) =>
        SpecFields.WithoutHotReloadable(spec) with
        {
            // Ignore these two port settings. The node's firewall applies changes to them without restarting the process.
            Ports = [.. spec.Ports.Select(port => port with { Internal = null, Exposure = PortExposure.Default })],
            // An image is identified by its id, not by its name or source file.
            Artifact = spec.Image is null ? spec.Artifact : null,
            Image = spec.Image is { } image ? image with { Name = "" } : null,
            // Include only the file settings that need a restart. Contents can change while the process runs, but a container's
            // mounts and writable files are fixed at start. A file configured to restart the process is included whole, so a
            // change to it rolls out like an update.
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
                        // A file with another owner is a new file, which a running container does not see.
                        Uid = file.Uid,
                        Gid = file.Gid,
                    }),
            ],
        };

    /// <summary>
    /// Returns a hash of the settings with which one service is started. For a container, this includes the names and addresses
    /// of the instance's other services, because they are passed to the container.
    /// </summary>
    private static string Fingerprint(ComponentSpec spec, PartSpec part, bool withFiles) =>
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
    /// Returns the instance's services that need no restart for the new spec. Each is mapped to the spec version in which it last
    /// changed. See <see cref="Assignment.Unchanged"/>.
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
    /// Returns the version number that stands for the spec's runtime settings, which are the settings that need a restart to
    /// change. If the component or one of its instances already has the same settings, their number is reused.
    /// </summary>
    /// <param name="before">The current component, or null if it does not exist.</param>
    /// <param name="version">
    /// The version number of the new spec. Returned unless an existing version runs its processes with the same settings.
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
