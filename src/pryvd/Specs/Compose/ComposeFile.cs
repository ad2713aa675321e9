using Pryvd.Model.Components;
using Pryvd.Model.Fields;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs.Compose;

/// <summary>Converts a compose file to component files, one per service.</summary>
public static class ComposeFile
{
    public static bool IsOne(string text) => YamlTreeReader.Read("", text, hasAliases: true).Documents is [YamlMap document, ..] && document.Find("component") is null && document.Find("services") is YamlMap;

    /// <summary>Imports a compose file.</summary>
    /// <param name="file">The file name, used in notes.</param>
    /// <param name="around">Provides the variables and files that the compose file references.</param>
    public static ImportedComponents Import(string file, string yaml, ComposeSurroundings around)
    {
        var notes = new Notes(file, Advice.For);
        var texts = new Texts(around, notes);
        var (document, read, fault) = Open(file, yaml, texts, around);
        if (document is null)
        {
            return new ImportedComponents([], [], fault);
        }

        var components = Components(read, document, texts, notes, around);
        return new ImportedComponents(components, notes.All(), null)
        {
            Secrets = [.. components.SelectMany(component => texts.SecretsIn(component.Yaml).Select(secret => new ImportedSecret(component.Name, secret.Key, secret.Value)))],
        };
    }

    /// <summary>
    /// Loads the project and checks that each service has a valid name and settings. Returns the document and all text read for
    /// it, or a null document and the error.
    /// </summary>
    internal static (YamlMap? Document, string Text, SpecFault? Fault) Open(string file, string yaml, Texts texts, ComposeSurroundings around)
    {
        var project = new ProjectDocument(texts, around);
        var (document, unreadable) = project.Read(file, yaml);
        if (unreadable is not null)
        {
            return (null, "", unreadable);
        }

        if (document!.Find("services") is not YamlMap { Entries.Count: > 0 } services)
        {
            return (null, "", new SpecFault(file, 1, 1, "no services found; a compose file needs 'services', with each service's name and settings below it"));
        }

        if (ImportedComponents.TooMany(file, services.Entries.Count) is { } fault)
        {
            return (null, "", fault);
        }

        var (at, reason) = services.Entries.Select(entry => (entry.Key.At, FaultOf(entry))).FirstOrDefault(found => found.Item2 is not null);
        return reason is null ? (document, project.Text, null) : (null, "", new SpecFault(at.File ?? file, at.Line, at.Column, reason));
    }

    private static string? FaultOf(KeyValuePair<YamlText, YamlNode> service)
    {
        if (!SpecRules.IsComponentName(service.Key.Value))
        {
            return $"'{Model.Clip.To(service.Key.Value, 64)}' is not a valid component name; use letters, digits and ._-, a letter or digit first, at most {SpecLimits.NameCharacters}";
        }

        return service.Value is not YamlMap ? $"service '{service.Key.Value}' has no settings; give it at least an image" : null;
    }

    private static IReadOnlyList<ImportedComponent> Components(string yaml, YamlMap document, Texts texts, Notes notes, ComposeSurroundings around)
    {
        var whole = new Section(document, texts, notes);
        var sections = ((YamlMap)document.Find("services")!).Entries.Select(entry => (entry.Key, Section: new Section((YamlMap)entry.Value, texts, notes))).ToList();
        texts.Learn(sections.Select(service => (service.Key.Value, service.Section)));
        var project = ProjectFacts.Of(yaml, whole, sections.ToDictionary(service => service.Key.Value, service => service.Section, StringComparer.Ordinal), texts);
        NoteRest(whole);
        var others = new Neighbours([.. sections.Select(service => ServiceReader.Read(service.Key, service.Section, texts, around, project))]);
        return [.. others.InOrder().Select(service => Checked(service, new ServiceComponent(service, others, project, around).Write()))];
    }

    private static ImportedComponent Checked(Service service, string yaml)
    {
        Refusals.Of(service.Name, yaml).ToList().ForEach(refusal => service.Keys.Note(service.Key.At, service.Name, refusal));
        return new ImportedComponent(service.Name, yaml);
    }

    private static void NoteRest(Section document)
    {
        document.Take("services");
        document.Take("version");
        if (document.Text("name") is not null)
        {
            document.Note("name", "component names are cluster-wide; rename any that another application also uses");
        }

        foreach (var (name, volume) in (document.Take("volumes") as YamlMap)?.Entries ?? [])
        {
            if (volume is YamlMap map && map.Find("external") is not null)
            {
                document.Note(name.At, "volumes", "in pryvd a volume is a folder on the node of its instance; copy the existing data there, see docs/import.md");
            }
        }

        document.NoteRest();
    }
}
