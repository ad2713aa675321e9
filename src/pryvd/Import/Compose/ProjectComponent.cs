using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Writes the component file of a compose project.</summary>
/// <param name="name">The project name.</param>
/// <param name="document">The compose file.</param>
/// <param name="services">The compose services to include in the component.</param>
/// <param name="files">The files to embed in the component.</param>
internal sealed class ProjectComponent(
    string name,
    ComposeSection document,
    IReadOnlyList<Service> services,
    ProjectFiles files,
    ComposeEnvironment environment
)
{
    private readonly ProjectFolders _folders = new(name, document, services, environment);

    /// <summary>The component's folders. Available after <see cref="Write"/>.</summary>
    public IReadOnlyList<ImportedFolder> Folders => _folders.All;

    public IReadOnlyList<string> Sources => _folders.Sources;

    /// <summary>The updated project record, which maps volumes to data folders. Available after <see cref="Write"/>.</summary>
    public ProjectRecord Record => _folders.Names.ToRecord();

    /// <summary>Whether a route leads to a port that is also published. Available after <see cref="Write"/>.</summary>
    public bool PublishesRoutedPort { get; private set; }

    public YamlMap Write()
    {
        var component = new ComponentFileWriter();
        component.Add("component", name);
        if (ExtensionKeys.TunesDefaultStandby(document))
        {
            component.Add("standby", Model.Components.Standbys.ContinuousWord);
        }
        else if (!ExtensionKeys.HasContinuousStandby(document))
        {
            component.Add("home", "move");
        }

        ServiceResources.Constraints(services.Select(service => service.Keys.Child("deploy")), component);
        var ports = new ProjectPorts(services);
        ports.AddExposed(ExtensionKeys.UndeclaredRoutePorts(document));
        PublishesRoutedPort =
            !environment.IsInNamespace && ports.CloseRouted(ExtensionKeys.PublicRoutePorts(document), environment);
        var others = new ServiceGraph(services);
        var networks = new ProjectNetworks(
            name,
            document.Child("networks"),
            [.. services.Where(service => ServicePart.NetworkOf(service, services).Length == 0)],
            environment
        );
        ports.CloseUnpublished(networks);
        ports.Write(component, opensFreePorts: !environment.IsInNamespace);
        component.At = document.PositionOf("services");
        component.Group("parts", () =>
        {
            foreach (var service in services)
            {
                var part = new ServicePart(service, services, others, component, environment);
                component.At = service.Key.At;
                component.Group(service.Name, () =>
                    part.Write(name, new PartVolumes(service, _folders, files, environment), networks, ports)
                );
            }
        });
        _folders.NoteUnmounted(document);
        _folders.NoteShared(document);
        document.Take("version");
        networks.AddNotes(document);
        document.NoteUnusedKeys();
        return component.Document;
    }
}
