using Pryvd.Model.Fields;

namespace Pryvd.Model.Components;

/// <summary>
/// The subset of a spec with which a process is started. Only a change to this subset requires a restart. Count, placement,
/// checks, routes and delays change without one. <see cref="SpecFields"/> classifies each field.
/// </summary>
public static class RunPart
{
    /// <summary>Equal texts run the same.</summary>
    /// <param name="withFiles">Whether files belong to it that take a restart. Until 0.6: nodes of 0.3 leave them out, so only a cluster without them does it.</param>
    public static string Of(ComponentSpec spec, bool withFiles = false) => SpecJson.Write(OfProgram(spec, withFiles) with
    {
        // The checks of a part determine when other parts start.
        Parts = [.. spec.Parts.Select(part => OfProgram(part, withFiles) with { Checks = part.Checks })],
        // A primary runs the same way with one follower as with two.
        Replicas = Math.Min(spec.Replicas, 2),
        // Both policies keep the data in place.
        Home = spec.Home == HomePolicy.Move ? HomePolicy.Wait : spec.Home,
    });

    private static ComponentSpec OfProgram(ComponentSpec spec, bool withFiles) => SpecFields.OfRun(spec) with
    {
        // An image is identified by its id, not by its name or source file.
        Artifact = spec.Image is null ? spec.Artifact : null,
        Image = spec.Image is { } image ? image with { Name = "" } : null,
        // File contents are updated at run time, but a container gets its mount points and writable files at start. A file that
        // requires a restart is rolled out like an update.
        Files =
        [
            .. withFiles ? spec.Files.Where(file => file.OnChange == FileChange.Restart) : [],
            .. spec.Files.Where(file => file.Mount.Length > 0 || file.IsWritten)
                .Select(file => new FileSpec(file.Path, file.IsWritten ? file.Template : "", FileSpec.DefaultMode, null, FileChange.Nothing, "", []) { Mount = file.Mount, IsWritten = file.IsWritten }),
        ],
    };

    /// <summary>
    /// Returns the fingerprint of one part. For a container it includes the names and addresses of all other parts, which the
    /// container is given.
    /// </summary>
    private static string Of(ComponentSpec spec, ComponentSpec part, bool withFiles) => Of(spec with { Parts = [part] }, withFiles)
        + (part.Image is null ? "" : string.Join(' ', spec.Parts.Select(other => $"{other.Name}:{other.Image is null}:{other.Network}:{string.Join(',', other.Names)}{(other.Address.Length > 0 ? $":{other.Address}" : "")}")));

    /// <summary>
    /// Returns the parts that keep running when an instance gets a new spec, each with its older run version. See
    /// <see cref="Assignment.Unchanged"/>.
    /// </summary>
    public static IReadOnlyDictionary<string, long> Unchanged(Assignment held, ComponentSpec spec, long runVersion, bool withFiles = false)
    {
        var same = new SortedDictionary<string, long>(StringComparer.Ordinal);
        foreach (var part in spec.Parts)
        {
            if (held.RunVersionOf(part.Name) is var version && version != runVersion && held.Spec.Parts.FirstOrDefault(former => former.Name == part.Name) is { } former && Of(held.Spec, former, withFiles) == Of(spec, part, withFiles))
            {
                same[part.Name] = version;
            }
        }

        return same;
    }

    /// <summary>
    /// Returns the run version for a spec. If the component or one of its instances already has the same runtime settings, their
    /// run version is reused.
    /// </summary>
    /// <param name="before">The current component, or null if it does not exist.</param>
    /// <param name="version">The spec's new version number, which is returned if nothing matches.</param>
    public static long VersionOf(ComponentSpec spec, long version, Component? before, AssignmentTable assignments, bool withFiles = false)
    {
        var part = Of(spec, withFiles);
        if (before is not null && Of(before.Spec, withFiles) == part)
        {
            return before.RunVersion;
        }

        var held = assignments.Of(spec.Name).DistinctBy(item => item.RunVersion).FirstOrDefault(item => Of(item.Spec, withFiles) == part);
        return held?.RunVersion ?? version;
    }
}
