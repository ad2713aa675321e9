using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Mentions the keys of the compose specification that have an effect under docker compose, but that no reader applies.</summary>
internal static class UnappliedKeys
{
    private const string Labels = "pryvd keeps no such labels, so tools that ask the container engine do not see them";
    private const string Interface = "the container has one network interface, with the container engine's defaults";
    private const string Store = "the content comes only from 'file', 'environment' or 'content', and is used as it is";

    /// <summary>The paths are those of <see cref="ComposeSchema"/>.</summary>
    private static readonly (string Path, string Keys, string Advice)[] Table =
    [
        ("services.*", "annotations", Labels),
        ("services.*", "pull_refresh_after", "pryvd does not pull at intervals; deploy with --pull"),
        ("services.*.build", "platforms", "only the platform of the nodes, or that under 'platform', is built"),
        ("services.*.build", "provenance sbom", "the cluster stores no attestations"),
        ("services.*.networks.*", "driver_opts gw_priority interface_name priority", Interface),
        ("services.*.volumes.bind", "recursive selinux", "the mount has the container engine's defaults"),
        ("services.*.volumes.volume", "labels", Labels),
        ("networks.*", "labels", Labels),
        ("volumes.*", "labels", Labels),
        ("secrets.*", "driver driver_opts template_driver", Store),
        ("configs.*", "template_driver", Store),
    ];

    public static void Note(ComposeSection document, IReadOnlyList<Service> services)
    {
        foreach (var (path, keys, advice) in Table)
        {
            foreach (var section in SectionsAt(document, services, path))
            {
                foreach (var key in keys.Split(' ').Where(key => IsSet(section, key)))
                {
                    section.AddNote(key, $"is not applied: {advice}");
                }
            }
        }

        NoteDefaults(document, services);
        NoteEngineKeys(services);
    }

    /// <summary>Notes the keys whose default is true, and the network options that apply only in some cases.</summary>
    private static void NoteDefaults(ComposeSection document, IReadOnlyList<Service> services)
    {
        foreach (
            var bind in SectionsAt(document, services, "services.*.volumes.bind")
                .Where(bind => bind.Flag("create_host_path") == false)
        )
        {
            bind.AddNote("create_host_path", "is not applied: a folder that is missing here starts empty in the cluster");
        }

        foreach (var network in SectionsAt(document, services, "services.*.networks.*"))
        {
            if (network.Flag("use_service_name_alias") == false)
            {
                network.AddNote("use_service_name_alias", "is not applied: the service's name always resolves in its networks");
            }
        }

        foreach (var service in services.Where(service => service.Keys.Flag("attach") == false))
        {
            service.Keys.AddNote("attach", "is not applied: 'up' without -d shows the output of every service");
        }

        foreach (var logging in SectionsAt(document, services, "services.*.logging"))
        {
            if (logging.Text("driver") is not (null or "none" or "json-file" or "local" or "journald"))
            {
                logging.AddNote("driver", "is not applied: pryvd keeps the output itself, and 'pryvd logs' shows it");
            }
        }

        var hasAddresses = SectionsAt(document, services, "services.*.networks.*").Any(network => IsSet(network, "ipv4_address"));
        var joined = services.SelectMany(ProjectNetworks.NamesOf).Distinct();
        foreach (
            var network in joined.SelectMany(name =>
                SectionsAt(document, services, "networks").SelectMany(all => ChildrenOf(all, name))
            )
        )
        {
            if (IsSet(network, "ipam") && !hasAddresses)
            {
                network.AddNote("ipam", "is not applied: pryvd chooses the subnet, unless a service has an ipv4_address in it");
            }

            if (network.Flag("enable_ipv4") == false)
            {
                network.AddNote("enable_ipv4", "is not applied: the project's network always has IPv4");
            }

            if (network.Child("driver_opts").Names.Any(option => !option.EndsWith(".mtu", StringComparison.Ordinal)))
            {
                network.AddNote("driver_opts", "only the MTU is applied, because pryvd creates the project's network");
            }
        }
    }

    /// <summary>Labels and exposed ports matter only to programs that read them from the container engine.</summary>
    private static void NoteEngineKeys(IReadOnlyList<Service> services)
    {
        var hasReader = services.Any(service => service.Volumes.Any(PartVolumes.IsEngineSocket));
        foreach (var service in services)
        {
            if (hasReader && IsSet(service.Keys, "expose"))
            {
                service.Keys.AddNote(
                    "expose",
                    "the container engine does not list these ports; give a proxy the port in a label"
                );
            }

            var unused = service
                .Keys.Labels()
                .Select(label => label.Split('=')[0])
                .Where(name => !name.StartsWith("traefik.", StringComparison.Ordinal));
            if (!hasReader && unused.ToList() is [_, ..] names)
            {
                service.Keys.AddNote(
                    "labels",
                    $"the container does not get the labels {Model.Clip.To(string.Join(", ", names), 128)}. If a tool in another project reads "
                        + "them, list them under 'x-pryvd: { container: { labels: [...] } }'"
                );
            }
        }
    }

    private static bool IsSet(ComposeSection section, string key) =>
        section.Peek(key)
            is not (
                null
                or YamlText { IsNull: true }
                or YamlText { Value: "false" }
                or YamlList { Items.Count: 0 }
                or YamlMap { Entries.Count: 0 }
            );

    private static IEnumerable<ComposeSection> SectionsAt(ComposeSection document, IReadOnlyList<Service> services, string path)
    {
        var names = path.Split('.');
        var (start, rest) = names[0] == "services" ? (services.Select(service => service.Keys), names[2..]) : ([document], names);
        return rest.Aggregate(start, (sections, name) => sections.SelectMany(section => ChildrenOf(section, name)));
    }

    private static IEnumerable<ComposeSection> ChildrenOf(ComposeSection section, string name) =>
        (name == "*" ? section.Names : [name])
            .Select(section.Peek)
            .SelectMany(node => (node as YamlList)?.Items.OfType<YamlMap>() ?? (node is YamlMap map ? [map] : []))
            .Select(section.Wrap);
}
