using Pryvd.Model.Namespaces;

namespace Pryvd.Model.Components;

/// <summary>Validation of the component file keys that configure the private network.</summary>
public static partial class SpecRules
{
    /// <summary>Starts an entry of <c>allow_from</c> that names a project of the same namespace.</summary>
    internal const string ProjectPrefix = "project/";

    private const int MaxNetworks = 32;

    /// <summary>An isolated service also lists the networks of its own project.</summary>
    private const int MaxIsolatedNetworks = 256;

    private static IEnumerable<SpecError> PrivateNetworkKeys(ComponentSpec spec)
    {
        foreach (var port in spec.Ports)
        {
            if (ValidateExposure(spec, port) is { } message)
            {
                yield return new SpecError($"ports.{port.Name}", message);
            }
        }

        foreach (var route in spec.Routes.Where(route => route.IsPrivate))
        {
            if (route.Path.Length > 0 || HostPattern.IsPattern(route.Host))
            {
                yield return new SpecError(
                    $"routes.{route.Host}{route.Path}",
                    "a private route must be a plain host name, without a path or a pattern"
                );
            }
        }

        foreach (var process in spec.ProcessSpecs)
        {
            var path = spec.Parts.Count > 0 ? $"parts.{process.Name}.networks" : "networks";
            var limit = process.IsIsolated ? MaxIsolatedNetworks : MaxNetworks;
            var count = Math.Max(process.Networks.Count, process.InternalNetworks.Count);
            if (count > limit)
            {
                yield return TooMany(path, count, limit);
            }

            if (process.IsIsolated && process is not { Image: not null, Network: "" })
            {
                yield return new SpecError(
                    $"parts.{process.Name}.isolated",
                    "only a container with a network of its own can be isolated; remove 'isolated' or 'network'"
                );
            }

            if (process.Networks.Concat(process.InternalNetworks).FirstOrDefault(name => !Names.IsName(name)) is { } invalid)
            {
                yield return new SpecError(
                    path,
                    $"'{Clip.To(invalid, 64)}' is not a valid name of a network; use letters, digits and ._-"
                );
            }

            if (process.AllowFrom.FirstOrDefault(name => !NamespaceName.IsPattern(name) && !IsProjectEntry(name)) is { } unknown)
            {
                yield return new SpecError(
                    spec.Parts.Count > 0 ? $"parts.{process.Name}.allow_from" : "allow_from",
                    $"'{Clip.To(unknown, 64)}' is not a namespace, or a pattern such as pr-*"
                );
            }
        }
    }

    private static bool IsProjectEntry(string entry) =>
        entry.StartsWith(ProjectPrefix, StringComparison.Ordinal) && IsComponentName(entry[ProjectPrefix.Length..]);

    private static string? ValidateExposure(ComponentSpec spec, PortSpec port)
    {
        if (port.Part.Length == 0 && (port.Inside is not null || port.IsLocal || port.Address.Length > 0))
        {
            return "'port', 'local' and 'address' are only for the ports of parts. Use 'node' for the port number on the "
                + "node, and 'internal' for the port number in the private network";
        }

        if (port is { IsLocal: true, Exposure: PortExposure.Public or PortExposure.AllNodes })
        {
            return "a local port cannot be public; remove either 'local' or 'public'";
        }

        if (port is { Exposure: PortExposure.AllNodes } and not { Fixed: not null, Protocol: PortProtocol.Tcp, Address: "" })
        {
            return "'public: all_nodes' needs a TCP port with a fixed number on the node, and without an address";
        }

        if (port.Internal is not { } number)
        {
            return null;
        }

        if (IsOutOfRange(number, 1, SpecLimits.MaxPort))
        {
            return $"{number} is not a valid port; use a number from 1 to {SpecLimits.MaxPort}";
        }

        return spec.Ports.Any(other => other.Name != port.Name && other.NamedNumber == number)
            ? $"another port also has the number {number} in the private network; change 'internal'"
            : null;
    }
}
