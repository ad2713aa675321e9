using System.Text.RegularExpressions;
using Pryvd.Model.Fields;

namespace Pryvd.Specs.Compose;

/// <summary>Converts a compose project to one component, with one part per service.</summary>
public static partial class ComposeProject
{
    /// <summary>Imports a compose project.</summary>
    /// <param name="file">Name of the compose file, used in notes.</param>
    /// <param name="around">Provides the variables and files that the compose file references.</param>
    public static ImportedProject Import(string file, string yaml, ComposeSurroundings around)
    {
        var notes = new Notes(file, PartAdvice.For);
        var texts = new Texts(around, notes, tellsEach: false);
        var (document, read, fault) = ComposeFile.Open(file, yaml, texts, around);
        if (document is null)
        {
            return new ImportedProject("", "", [], new Dictionary<string, string>(), [], fault);
        }

        if (OwnKeys.Renamed(document) is { } place)
        {
            return new ImportedProject("", "", [], new Dictionary<string, string>(), [], new SpecFault(place.File ?? file, place.Line, place.Column, "the component always has the project's name; set 'name' at the top of the file instead"));
        }

        var whole = new Section(document, texts, notes);
        var name = NameOf(whole, texts, around);
        texts.Project = name;
        var files = new ProjectFiles(whole, around);
        var project = new ProjectComponent(name, whole, Services(read, whole, texts, notes, around), files, around);
        var component = OwnKeys.Into(project.Write(), document);
        var secrets = texts.SecretsIn(component).Concat(files.Secrets).DistinctBy(secret => secret.Key).ToDictionary(StringComparer.Ordinal);
        if (secrets.Count > 0 && !around.IsApplied)
        {
            whole.Note(new Place(1, 1), "secrets", $"{string.Join(", ", secrets.Keys)}: left out of the component because they look like secrets; {SealedValues.Command([file, .. around.Others ?? []])} sets them in the cluster");
        }

        Refusals.Of(name, component, TextsOf(component, files, around)).ToList().ForEach(refusal => whole.Note(whole.PlaceOf("services") is { File: null } at ? at : new Place(1, 1), "services", refusal));
        return new ImportedProject(name, component, project.Folders, secrets, notes.All(), null) { Unset = texts.Unset };
    }

    /// <summary>
    /// Returns the text of the files that the component references, whether they come from the project or from x-pryvd keys.
    /// </summary>
    private static Dictionary<string, string> TextsOf(string component, ProjectFiles files, ComposeSurroundings around) =>
        SpecFiles.TemplatePaths(component).Select(path => (Path: path, Text: files.Beside.GetValueOrDefault(path) ?? around.Configuration(path)))
            .Where(item => item.Text is not null).ToDictionary(item => item.Path, item => item.Text!, StringComparer.Ordinal);

    /// <summary>Determines the project name as compose does: from the environment, then the file, then the folder name.</summary>
    private static string NameOf(Section document, Texts texts, ComposeSurroundings around)
    {
        var given = document.Text("name");
        var names = new[] { texts.ValueOf("COMPOSE_PROJECT_NAME"), given, around.Folder.TrimEnd('/').Split('/')[^1], "project" };
        return names.Select(name => Foreign().Replace((name ?? "").ToLowerInvariant(), "").TrimStart('-', '_')).First(name => name.Length > 0);
    }

    /// <summary>Returns the services that compose would start.</summary>
    private static IReadOnlyList<Service> Services(string yaml, Section document, Texts texts, Notes notes, ComposeSurroundings around)
    {
        var profiles = (texts.ValueOf("COMPOSE_PROFILES") ?? "").Split(',', StringSplitOptions.TrimEntries);
        var all = ((YamlMap)document.Take("services")!).Entries.Select(service => (service.Key, Section: new Section((YamlMap)service.Value, texts, notes))).ToList();
        texts.Learn(all.Select(service => (service.Key.Value, service.Section)));
        var sections = all.Where(service => IsActive(service.Key, service.Section, profiles)).ToList();
        var project = ProjectFacts.Of(yaml, document, sections.ToDictionary(service => service.Key.Value, service => service.Section, StringComparer.Ordinal), texts)
            with { HasOwnProxy = sections.Exists(service => ProjectFacts.IsProxy(service.Section)) };
        return [.. sections.Select(service => ServiceReader.Read(service.Key, service.Section, texts, around, project))];
    }

    /// <summary>
    /// A service without profiles is always active. Any other service needs one of its profiles to be selected.
    /// </summary>
    private static bool IsActive(YamlText name, Section service, string[] active)
    {
        var profiles = service.Texts("profiles");
        var isActive = profiles.Count == 0 || active.Contains("*") || profiles.Intersect(active, StringComparer.Ordinal).Any();
        if (!isActive)
        {
            service.Note(name.At, name.Value, $"was skipped because its profile is not active; put COMPOSE_PROFILES={profiles[0]} in front of this command to include it");
        }

        return isActive;
    }

    [GeneratedRegex("[^a-z0-9_-]+", RegexOptions.CultureInvariant)]
    private static partial Regex Foreign();
}
