using Pryvd.Model.Schema;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs.Units;

/// <summary>
/// Pins an imported component to the machine where the import ran, because its programs and files may exist only on that machine.
/// The user can remove the constraint later.
/// </summary>
internal static class LocalNodeConstraint
{
    private const string Settings = "/etc/pryvd/pryvd.yaml";

    /// <summary>Writes a placement constraint that pins the component to this machine.</summary>
    /// <param name="addNote">Receives a message for the user if the machine's name is unknown.</param>
    public static void Write(ComponentFileWriter component, ComposeEnvironment environment, Action<string> addNote)
    {
        if (NodeName(environment) is { Length: > 0 } name)
        {
            var constraint = YamlNodes.Map(("tag", YamlNodes.From("node")), ("is", YamlNodes.From(name)));
            component.Add(
                "constraints",
                new YamlList(default, [constraint with { IsFlow = true }]),
                "delete this line when other nodes also have the service's programs and files"
            );
        }
        else
        {
            addNote(
                "the component can run on any node, but its programs and files may exist only on this machine. Use "
                    + "'constraints: [{ tag: node, is: NAME }]' to pin it to this machine"
            );
        }
    }

    /// <summary>Determines the node name as the daemon does: from its settings, or else from the host name.</summary>
    public static string NodeName(ComposeEnvironment environment) =>
        YamlTreeReader
            .Read(Settings, environment.File(Settings) ?? "")
            .Documents.OfType<YamlMap>()
            .Select(settings => settings.Text("name"))
            .FirstOrDefault(name => name.Length > 0)
        ?? MachineInfo.HostName(environment).ToLowerInvariant().Split('.')[0];
}
