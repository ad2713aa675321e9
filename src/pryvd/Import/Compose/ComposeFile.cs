using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs.Compose;

/// <summary>Converts a compose file to component files, one per service.</summary>
public static class ComposeFile
{
    public static bool IsComposeFile(string text)
    {
        var (documents, fault) = YamlTreeReader.Read("", text, hasAliases: true);
        if (fault is not null)
        {
            // The reader of component files would stop at the first anchor, and not at the mistake.
            var keys = text.Split('\n').Select(line => line.Split(':')[0]).ToList();
            return !keys.Contains("component") && (keys.Contains("services") || keys.Contains("include"));
        }

        return documents is [YamlMap document, ..]
            && document.Find("component") is null
            && (document.Find("services") is YamlMap || document.Find("include") is YamlList);
    }

    /// <param name="file">The file name, used in messages to the user.</param>
    /// <param name="environment">Provides the variables and files that the compose file references.</param>
    public static ImportedComponents Import(string file, string yaml, ComposeEnvironment environment)
    {
        var notes = new ImportNotes(file, ComposeAdvice.For);
        var interpolator = new ComposeInterpolator(environment, notes);
        var (document, read, fault) = Open(file, yaml, interpolator, environment);
        if (document is null)
        {
            return new ImportedComponents([], [], fault);
        }

        var components = Components(read, document, interpolator, notes, environment);
        components.ToList().ForEach(component => notes.DropRouted(component.Document));
        return new ImportedComponents(components, notes.All(), null)
        {
            Secrets =
            [
                .. components.SelectMany(component =>
                    interpolator
                        .SecretsIn(ComposeInterpolator.TextOf(component.Document))
                        .Select(secret => new ImportedSecret(component.Name, secret.Key, secret.Value))
                ),
            ],
        };
    }

    /// <summary>
    /// Loads the compose project and validates the name and settings of each service. Returns the document and its source text,
    /// or a null document and the error.
    /// </summary>
    internal static (YamlMap? Document, string Text, SpecFault? Fault) Open(
        string file,
        string yaml,
        ComposeInterpolator interpolator,
        ComposeEnvironment environment
    )
    {
        var project = new ProjectDocument(interpolator, environment);
        var (document, readFault) = project.Read(file, yaml);
        if (readFault is not null)
        {
            return (null, "", readFault);
        }

        if (document!.Find("services") is not YamlMap { Entries.Count: > 0 } services)
        {
            return (
                null,
                "",
                new SpecFault(
                    file,
                    1,
                    1,
                    "no services found; a compose file needs 'services', with each service's name and settings below it"
                )
            );
        }

        if (ImportedComponents.ValidateCount(file, services.Entries.Count) is { } fault)
        {
            return (null, "", fault);
        }

        var (at, reason) = services
            .Entries.Select(entry => (entry.Key.At, ValidateService(entry)))
            .FirstOrDefault(found => found.Item2 is not null);
        return reason is null
            ? (document, project.Text, null)
            : (null, "", new SpecFault(at.File ?? file, at.Line, at.Column, reason));
    }

    private static string? ValidateService(KeyValuePair<YamlText, YamlNode> service)
    {
        if (!SpecRules.IsComponentName(service.Key.Value))
        {
            return $"'{Model.Clip.To(service.Key.Value, 64)}' is not a valid component name; use letters, digits and ._-, a "
                + $"letter or digit first, at most {SpecLimits.NameCharacters}";
        }

        return service.Value is not YamlMap ? $"service '{service.Key.Value}' has no settings; specify at least an image" : null;
    }

    private static IReadOnlyList<ImportedComponent> Components(
        string yaml,
        YamlMap document,
        ComposeInterpolator interpolator,
        ImportNotes notes,
        ComposeEnvironment environment
    )
    {
        var root = new ComposeSection(document, interpolator, notes);
        var sections = ((YamlMap)document.Find("services")!)
            .Entries.Select(entry => (entry.Key, Section: new ComposeSection((YamlMap)entry.Value, interpolator, notes)))
            .ToList();
        interpolator.CollectSecrets(sections.Select(service => (service.Key.Value, service.Section)));
        var project = ProjectInfo.Create(
            yaml,
            root,
            sections.ToDictionary(service => service.Key.Value, service => service.Section, StringComparer.Ordinal),
            interpolator
        );
        NoteTopLevelKeys(root);
        var others = new ServiceGraph([
            .. sections.Select(service => ServiceReader.Read(service.Key, service.Section, interpolator, environment, project)),
        ]);
        return
        [
            .. others
                .InDependencyOrder()
                .Select(service => CheckComponent(service, new ServiceComponent(service, others, project, environment).Write())),
        ];
    }

    private static ImportedComponent CheckComponent(Service service, ImportedComponent component)
    {
        ImportNotes
            .RejectionsOf(component.Document)
            .ForEach(advice => service.Keys.AddNote(service.Key.At, service.Name, advice));
        return component;
    }

    private static void NoteTopLevelKeys(ComposeSection document)
    {
        document.Take("services");
        document.Take("version");
        if (document.Text("name") is not null)
        {
            document.AddNote(
                "name",
                "component names are cluster-wide; rename a component if another application uses the same name"
            );
        }

        foreach (var (name, volume) in (document.Take("volumes") as YamlMap)?.Entries ?? [])
        {
            if (volume is YamlMap map && (map.Find("external") is YamlMap || document.Wrap(map).IsTrue("external")))
            {
                document.AddNote(
                    name.At,
                    "volumes",
                    "in pryvd a volume is a folder on the instance's node. Copy the existing data into that folder, as "
                        + "docs/reference/import.md explains"
                );
            }
        }

        document.NoteUnusedKeys();
    }
}
