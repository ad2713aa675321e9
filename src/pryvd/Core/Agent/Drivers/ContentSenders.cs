using System.Security.Cryptography;
using System.Text;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// The versions of the content that the services of an instance bring for one data folder or written file. They differ after a
/// deploy of only some services.
/// </summary>
/// <param name="Service">The service that starts, or null for a one-off container.</param>
/// <param name="Others">The other deployed services with content for the same path.</param>
internal sealed record ContentSenders(string? Service, string Version, IReadOnlyList<ContentSenders.Other> Others)
{
    /// <summary>The key of the version that was applied last. No service has this name.</summary>
    private const string AppliedKey = "/";

    /// <summary>Returns the senders for each container path of a service that gets content.</summary>
    public static Dictionary<string, ContentSenders> For(Assignment assignment)
    {
        var service = assignment.IsOneOff ? null : assignment.Service;
        var others = (
            from part in assignment.Parent?.Spec.Parts ?? []
            where part.Name != service
            let isNewer = service is not null && assignment.Parent!.RunVersionOf(part.Name) > assignment.RunVersion
            from content in ContentsOf(part)
            select (content.Key, Other: new Other(part.Name, content.Version, isNewer))
        ).ToLookup(item => item.Key, item => item.Other);
        return ContentsOf(assignment.Spec)
            .ToDictionary(
                content => content.Target,
                content => new ContentSenders(service, content.Version, [.. others[content.Key]])
            );
    }

    /// <summary>Whether the service's content is newly deployed or already in place. A restart brings nothing back.</summary>
    /// <param name="record">The version that each service had when the content was last applied.</param>
    public bool IsCurrent(IReadOnlyDictionary<string, string> record)
    {
        if (Service is null || record.GetValueOrDefault(AppliedKey) == Version)
        {
            return true;
        }

        return record.TryGetValue(Service, out var known)
            ? known != Version
            : !Others.Any(other => other.IsNewer && other.Version != Version);
    }

    /// <summary>Returns the record after this version has superseded the earlier deploys of the other services.</summary>
    public Dictionary<string, string> After(IReadOnlyDictionary<string, string> record)
    {
        var next = record.ToDictionary();
        foreach (var other in Others.Where(other => !other.IsNewer && record.GetValueOrDefault(AppliedKey) != Version))
        {
            next[other.Service] = other.Version;
        }

        next[AppliedKey] = next[Service ?? AppliedKey] = Version;
        return next;
    }

    private static IEnumerable<(string Target, string Key, string Version)> ContentsOf(ProcessSpec spec)
    {
        foreach (var (target, name) in spec.Folders)
        {
            if (spec.Bundles.FirstOrDefault(bundle => bundle.Mount == target) is { } bundle)
            {
                yield return (target, $"{name}\n{bundle.Source}", bundle.Sha256);
            }
            else if (spec.Files.FirstOrDefault(file => file.IsWritten && file.Path == name) is { } file)
            {
                yield return (target, name, Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(file.Template))));
            }
        }
    }

    /// <param name="IsNewer">Whether a later deploy has changed that service.</param>
    internal sealed record Other(string Service, string Version, bool IsNewer);
}
