using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;

namespace Pryvd.Alerts;

/// <summary>Lists the compose projects whose ports stay open only because nobody has agreed to close them yet.</summary>
internal static class ExposedProjects
{
    public static IEnumerable<Notice> Collect(ClusterState state)
    {
        var hasProxy =
            state.Running.Components.ContainsKey(ServingNodes.Proxy)
            && state.Running.Components.ContainsKey(ServingNodes.Certificates);
        foreach (var component in state.Running.Components.Values)
        {
            if (state.Vars.Find(new VarName(VarScope.ForComponent(component.Name), ProjectVariables.RecordKey)) is null)
            {
                continue;
            }

            var spec = component.Spec.WithAllParts();
            var findings = new List<string>();
            var services = spec.Parts.Where(part => AddressKeys.HasOwnNetwork(part) && !part.IsIsolated).ToList();
            if (services.Count > 0)
            {
                var names = string.Join(", ", services.Select(service => service.Name));
                findings.Add($"Services without a common network can reach the unpublished ports of {names}.");
            }

            if (hasProxy && !NamespaceName.IsQualified(spec.Name))
            {
                findings.AddRange(
                    from port in spec.Ports
                    where port is { IsPublic: true, Exposure: PortExposure.Default, Protocol: PortProtocol.Tcp }
                    where spec.Routes.Any(route => route.Port == port.Name && !route.IsPrivate)
                    select $"Port {port.Fixed ?? port.Inside} of {port.Part} is open to the outside, and bypasses the proxy's HTTPS "
                        + "and logins; 'public: true' marks a port that is meant to be open."
                );
            }

            if (findings.Count > 0)
            {
                yield return new Notice(
                    AlertCode.ProjectExposed,
                    $"ports/{spec.Name}",
                    $"The project {NamespaceName.Describe(spec.Name)} has ports that a new project would not have open. "
                        + $"{string.Join(' ', findings)} 'pryvd up' in its folder shows what would close, and asks."
                );
            }
        }
    }
}
