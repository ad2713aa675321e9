using Pryvd.Model.Fields;

namespace Pryvd.Model.Components;

/// <summary>
/// What of a spec a run is started with. Only a change of that needs another run: how many there are, where, with which checks, routes and
/// pauses is changed around what runs. <see cref="SpecFields"/> says of each field which it is.
/// </summary>
public static class RunPart
{
    /// <summary>Equal texts run the same.</summary>
    /// <param name="withFiles">Whether files belong to it that take a restart. Until 0.6: nodes of 0.3 leave them out, so only a cluster without them does it.</param>
    public static string Of(ComponentSpec spec, bool withFiles = false) => SpecJson.Write(OfProgram(spec, withFiles) with
    {
        // The checks of a part decide when others start.
        Parts = [.. spec.Parts.Select(part => OfProgram(part, withFiles) with { Checks = part.Checks })],
        // A primary with one follower runs as one with two.
        Replicas = Math.Min(spec.Replicas, 2),
        // Both keep the data where it is.
        Home = spec.Home == HomePolicy.Move ? HomePolicy.Wait : spec.Home,
    });

    private static ComponentSpec OfProgram(ComponentSpec spec, bool withFiles) => SpecFields.OfRun(spec) with
    {
        // An image is the same under another name and from another file.
        Artifact = spec.Image is null ? spec.Artifact : null,
        Image = spec.Image is { } image ? image with { Name = "" } : null,
        // The content of files comes while it runs, but a container gets the places of some with its start, and those that its program writes. What takes a restart comes as an update does.
        Files =
        [
            .. withFiles ? spec.Files.Where(file => file.OnChange == FileChange.Restart) : [],
            .. spec.Files.Where(file => file.Mount.Length > 0 || file.IsWritten)
                .Select(file => new FileSpec(file.Path, file.IsWritten ? file.Template : "", FileSpec.DefaultMode, null, FileChange.Nothing, "", []) { Mount = file.Mount, IsWritten = file.IsWritten }),
        ],
    };

    /// <summary>The same for one part of an instance. Containers know the names and addresses of all others.</summary>
    private static string Of(ComponentSpec spec, ComponentSpec part, bool withFiles) => Of(spec with { Parts = [part] }, withFiles)
        + (part.Image is null ? "" : string.Join(' ', spec.Parts.Select(other => $"{other.Name}:{other.Image is null}:{other.Network}:{string.Join(',', other.Names)}{(other.Address.Length > 0 ? $":{other.Address}" : "")}")));

    /// <summary>The parts that run on when an instance gets another spec, where they have an older version than that: <see cref="Assignment.Unchanged"/>.</summary>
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

    /// <summary>The version since which a component, and what is left of its older specs, runs what the spec says.</summary>
    /// <param name="before">The component as it is, if it is there.</param>
    /// <param name="version">That the spec is about to get: nothing runs it yet, unless found here.</param>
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
