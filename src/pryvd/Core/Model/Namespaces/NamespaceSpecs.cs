using System.Security.Cryptography;
using System.Text;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Namespaces;

/// <summary>Adapts a component to a namespace, so that one file can run in several. Adapting it again changes nothing.</summary>
internal static class NamespaceSpecs
{
    /// <summary>The default priority, so that a confined namespace is never placed before production.</summary>
    public const int MaxPriority = 50;

    public static ComponentSpec Adapt(NamespaceSetting space, ComponentSpec spec)
    {
        spec = spec.WithAllParts();
        spec = AdaptProcess(space, spec) with
        {
            Name = NamespaceName.Qualify(space.Name, spec.Name),
            Priority = space.IsUnconfined ? spec.Priority : Math.Min(spec.Priority, MaxPriority),
            Parts = [.. spec.Parts.Select(part => AdaptProcess(space, part))],
        };
        return space.Domain.Length == 0 ? spec : WithDomain(space.Domain, spec);
    }

    /// <summary>Describes for a plan how the namespace changes a component.</summary>
    public static IEnumerable<string> Notes(NamespaceSetting space, ComponentSpec adapted)
    {
        var hosts = adapted.Routes.Where(route => !route.IsPrivate).Select(route => route.Host).Distinct().ToList();
        if (space.Domain.Length > 0 && hosts.Count > 0)
        {
            yield return $"{adapted.Name} is served as {string.Join(", ", hosts)}.";
        }

        if (space.Domain.Length > 0 && adapted.Ports.Any(port => port.Inside is not null))
        {
            yield return $"In {space.Name}, published ports get free numbers; '{Suggestion.Show.For(adapted.Name)}' lists them.";
        }

        if (space.MemoryMb > 0 && adapted.ProcessSpecs.Any(process => process.Limits.MemoryMb == NamespaceMemory.DefaultMb))
        {
            yield return $"In {space.Name}, a container without a memory limit gets {NamespaceMemory.DefaultMb} MiB.";
        }
    }

    private static ComponentSpec WithDomain(string domain, ComponentSpec spec)
    {
        string Move(string host) =>
            spec.Routes.Any(route => route.Host == host && !route.IsPrivate) ? HostOwnership.MoveBelow(domain, host) : host;

        RouteRules MoveAuth(RouteRules rules) =>
            rules.ForwardAuth is { } auth
                ? rules with
                {
                    ForwardAuth = auth with { Route = Move(auth.Host) + auth.Route[auth.Host.Length..] },
                }
                : rules;

        return spec with
        {
            Routes =
            [
                .. spec.Routes.Select(route =>
                    route with
                    {
                        Host = Move(route.Host),
                        Redirect = Move(route.Redirect),
                        Rules = MoveAuth(route.Rules),
                    }
                ),
            ],
            Ports = [.. spec.Ports.Select(port => port.Inside is null ? port : WithFreeNumber(port))],
        };
    }

    private static PortSpec WithFreeNumber(PortSpec port) =>
        port with
        {
            Fixed = null,
            Address = "",
            Exposure = port.Exposure == PortExposure.AllNodes ? PortExposure.Default : port.Exposure,
        };

    private static T AdaptProcess<T>(NamespaceSetting space, T process)
        where T : ProcessSpec
    {
        if (space.MemoryMb > 0 && process is { Driver: not Driver.Process, Limits.MemoryMb: 0 })
        {
            process = process with { Limits = process.Limits with { MemoryMb = NamespaceMemory.MbOf(process) } };
        }

        if (space.IsUnconfined)
        {
            return process;
        }

        // A proxy that reads the labels from the engine would send the requests of another namespace here.
        var settings = new SortedDictionary<string, IReadOnlyList<string>>(
            process.Container.ToDictionary(),
            StringComparer.Ordinal
        );
        settings.Remove(ContainerSettings.Labels);

        var folders = new SortedDictionary<string, string>(
            process.Folders.ToDictionary(folder => folder.Key, folder => FolderOf(process.Name, folder.Key, folder.Value)),
            StringComparer.Ordinal
        );
        return process with { Container = settings, Folders = folders };
    }

    /// <summary>Returns a name at the top of the home for a private folder, which could lie inside another volume.</summary>
    public static string SeparateFolder(string folder) =>
        $"anonymous-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(folder)))[..12]}";

    private static string FolderOf(string part, string path, string folder) =>
        folder == $"{SpecRules.PrivateFolders}/{part}{path}" ? SeparateFolder(folder) : folder;
}
