using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// What the version history says about the content that a starting service brings for a data folder or a written file. Services
/// that share a folder have different content after a deploy of only some of them.
/// </summary>
/// <param name="Version">The version of the instance.</param>
internal sealed record DeployedContent(string Component, long Version)
{
    /// <summary>The newest version of the component, which a stopped or waiting instance does not have yet.</summary>
    public long LastVersion { get; init; }

    /// <summary>The version that gave the service this content. 0 if it has none, or another service has newer content.</summary>
    public long Since { get; init; }

    /// <summary>Whether a one-off container brings content that is not deployed.</summary>
    public bool IsOneOff { get; init; }

    /// <summary>Whether the component is a compose project, whose commands compare and send the files themselves.</summary>
    public bool IsProject { get; init; }

    /// <summary>The rollbacks that changed the content, oldest first.</summary>
    public IReadOnlyList<(long Version, long Target)> Rollbacks { get; init; } = [];

    /// <param name="folder">The name of the folder or file in the instance's data.</param>
    public static DeployedContent Find(ClusterState state, Assignment service, string folder)
    {
        var component = service.Instance.Component;
        return Find(state.Running.Versions.ForComponent(component), service, folder) with
        {
            LastVersion = state.Running.Components.GetValueOrDefault(component)?.Version ?? service.SpecVersion,
            IsProject = ProjectRecord.Find(state, component) is not null,
        };
    }

    /// <param name="history">Oldest first.</param>
    public static DeployedContent Find(IEnumerable<ComponentVersion> history, Assignment service, string folder)
    {
        var parent = service.Parent!;
        var versions = history.Where(version => version.Version <= parent.SpecVersion).ToList();
        var own = ContentOf(service.Spec, folder);
        var found = new DeployedContent(parent.Instance.Component, parent.SpecVersion)
        {
            Rollbacks = [.. RollbacksIn(versions, folder)],
        };
        if (own is null)
        {
            return found;
        }

        if (own != ContentOf(parent.Spec, service.Service, folder))
        {
            return found with { IsOneOff = service.IsOneOff };
        }

        var since = SinceOf(service.Service);
        var isOutdated = parent.Spec.Parts.Any(part =>
            ContentOf(part, folder) is { } other && other.Source == own.Value.Source && other != own && SinceOf(part.Name) > since
        );
        return found with { Since = isOutdated ? 0 : since };

        long SinceOf(string name)
        {
            var (content, earliest) = (ContentOf(parent.Spec, name, folder), parent.SpecVersion);
            foreach (var version in Enumerable.Reverse(versions))
            {
                if (ContentOf(version.Spec, name, folder) != content)
                {
                    return earliest;
                }

                earliest = version.Version;
            }

            // The history may no longer reach back to the change.
            return Math.Min(earliest, parent.RunVersionOf(name));
        }
    }

    private static IEnumerable<(long, long)> RollbacksIn(List<ComponentVersion> versions, string folder) =>
        from pair in versions.Zip(versions.Skip(1))
        let target = TargetOf(versions, pair.First, pair.Second)
        where
            target > 0
            && pair.First.Spec.Parts.Concat(pair.Second.Spec.Parts)
                .Any(part => ContentOf(pair.First.Spec, part.Name, folder) != ContentOf(pair.Second.Spec, part.Name, folder))
        select (pair.Second.Version, target);

    /// <summary>Returns the version that a rollback has returned to, or 0 for any other change.</summary>
    private static long TargetOf(List<ComponentVersion> versions, ComponentVersion before, ComponentVersion version)
    {
        if (version.IsRollback)
        {
            return version
                .Request.Split(' ')
                .Select(word => long.TryParse(word, out var number) ? number : 0)
                .FirstOrDefault(number => number > 0);
        }

        return before.Outcome == VersionOutcome.Failed && !version.IsApply
            ? versions.FindLast(item => item.Version < before.Version && item.SpecJson == version.SpecJson)?.Version ?? 0
            : 0;
    }

    private static (string Source, string Content)? ContentOf(ComponentSpec spec, string service, string folder) =>
        spec.Parts.FirstOrDefault(part => part.Name == service) is { } found ? ContentOf(found, folder) : null;

    private static (string Source, string Content)? ContentOf(ProcessSpec spec, string folder)
    {
        if (spec.Bundles.FirstOrDefault(item => spec.Folders.GetValueOrDefault(item.Mount) == folder) is { } bundle)
        {
            return (bundle.Source, bundle.Sha256);
        }

        return spec.Files.FirstOrDefault(item => item.IsWritten && item.Path == folder) is { } file ? ("", file.Template) : null;
    }
}
