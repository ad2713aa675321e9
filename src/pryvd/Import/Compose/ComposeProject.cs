using System.Text.RegularExpressions;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Converts a compose project to one component. Each compose service becomes one program (part) of that component.
/// </summary>
public static partial class ComposeProject
{
    /// <param name="file">Name of the compose file, used in messages to the user.</param>
    /// <param name="environment">Provides the variables and files that the compose file references.</param>
    public static ImportedProject Import(string file, string yaml, ComposeEnvironment environment)
    {
        // The host name is known only after a conversion, so a file that asks for it is converted twice.
        var needsHost = false;
        string? Observe(string name)
        {
            needsHost |= SiteVariables.Includes(name);
            return environment.Variable(name);
        }

        var project = Convert(file, yaml, environment with { Variable = Observe });
        return needsHost && SiteVariables.FindHost(project.Spec, environment.Domain) is { } host
            ? Convert(
                file,
                yaml,
                environment with
                {
                    Variable = name => environment.Variable(name) ?? SiteVariables.ValueOf(name, host),
                }
            )
            : project;
    }

    /// <summary>Returns the name that the project will have, without converting it. Null if its files cannot be read.</summary>
    public static (string? Name, SpecFault? Fault) ReadName(string file, string yaml, ComposeEnvironment environment)
    {
        var notes = new ImportNotes(file, PartAdvice.For);
        var interpolator = new ComposeInterpolator(environment, notes, notesEachSecret: false);
        var (document, _, fault) = ComposeFile.Open(file, yaml, interpolator, environment);
        return (
            document is null ? null : NameOf(new ComposeSection(document, interpolator, notes), interpolator, environment),
            fault
        );
    }

    private static ImportedProject Convert(string file, string yaml, ComposeEnvironment environment)
    {
        var notes = new ImportNotes(file, PartAdvice.For);
        var interpolator = new ComposeInterpolator(environment, notes, notesEachSecret: false);
        var (document, read, fault) = ComposeFile.Open(file, yaml, interpolator, environment);
        if (document is null)
        {
            return ImportedProject.Failed(fault!);
        }

        if (ExtensionKeys.FindRename(document) is { } at)
        {
            const string reason = "the component always has the project's name; set 'name' at the top of the file instead";
            return ImportedProject.Failed(new SpecFault(at.File ?? file, at.Line, at.Column, reason));
        }

        ComposeSchema.Check(document, notes);
        var root = new ComposeSection(document, interpolator, notes);
        var name = NameOf(root, interpolator, environment);
        interpolator.Project = name;
        if (FindExcess(file, root, environment) is { } excess)
        {
            return ImportedProject.Failed(excess);
        }

        var files = new ProjectFiles(root, environment);
        var services = ActiveServices(read, root, interpolator, notes, environment);
        IReadOnlyList<ServiceBuild> builds = environment.BuildsImages
            ? ProjectBuilds.InOrder(services, new BuildReader(name, services, root, interpolator, environment).Read)
            : [];
        var project = new ProjectComponent(name, root, services, files, environment);
        var component = ExtensionKeys.MergeInto(project.Write(), document);
        var secrets = interpolator
            .SecretsIn(ComposeInterpolator.TextOf(component))
            .Concat(files.Secrets)
            .DistinctBy(secret => secret.Key)
            .ToDictionary(StringComparer.Ordinal);
        if (secrets.Count > 0 && !environment.IsApplied)
        {
            root.AddNote(
                new SourcePosition(1, 1),
                "secrets",
                $"{string.Join(", ", secrets.Keys)}: left out of the component because they look like secrets. Run "
                    + $"{SecretExtractor.Command([file, .. environment.OverrideFiles ?? []])} to set them in the cluster"
            );
        }

        if (!environment.IsApplied)
        {
            notes.MissingData.ForEach(notes.Add);
        }

        foreach (var key in environment.NamespaceVariables.Intersect(environment.Record.Secrets ?? []))
        {
            var isUsed = ComposeInterpolator.TextOf(component).Contains($"${{var.{key}}}", StringComparison.Ordinal);
            if (isUsed && environment.StoredVariables.ContainsKey(key))
            {
                root.AddNote(
                    new SourcePosition(1, 1),
                    key,
                    $"the secret that an earlier deploy has stored hides the namespace's variable; remove it with "
                        + $"'pryvd var delete {key} {interpolator.Scope}--namespace {environment.Namespace}'"
                );
            }
        }

        notes.DropRouted(component);
        UnappliedKeys.Note(root, services);
        var (spec, faults) = SpecFiles.Draft(file, component, ReferencedFiles(component, files, environment));

        // A deploy leaves the verdict to the cluster, which knows the images.
        foreach (var rejection in environment.IsApplied ? [] : faults)
        {
            var key = KeyOf(rejection, document, file);
            notes.Add(new ImportNote(rejection.File, rejection.Line, key, ImportNotes.AdviceFor(rejection)));
        }

        var graph = new ServiceGraph(services);
        var details = services.Select(service => ImportedService.From(name, service, graph)).ToList();
        return new ImportedProject(name, project.Folders, secrets, notes.All(), environment.BuildsImages ? notes.Refusal : null)
        {
            Spec = spec,
            Document = component,
            Details = details,
            PublishesRoutedPort = project.PublishesRoutedPort,
            Sources = project.Sources,
            NamesHome = ExtensionKeys.NamesHome(root),
            NodeFolders = ExtensionKeys.NodeFoldersOf(root),
            Unset = interpolator.Unset,
            UnsetSecrets = new UnsetSecrets(environment, interpolator, secrets).Find(component, services),
            Record = project.Record,
            Services = [.. services.Select(service => service.Name)],
            MissingData = [.. notes.MissingData.DistinctBy(note => note.Advice)],
            Builds = builds,
        };
    }

    /// <summary>
    /// Returns the text of each file that the component references. This includes files named by the compose settings and files
    /// named under the x-pryvd extension key.
    /// </summary>
    private static Dictionary<string, string> ReferencedFiles(
        YamlMap component,
        ProjectFiles files,
        ComposeEnvironment environment
    ) =>
        SpecFiles
            .TemplatePaths([component])
            .Select(path => (Path: path, Text: files.ExternalFiles.GetValueOrDefault(path) ?? environment.ReadConfigFile(path)))
            .Where(item => item.Text is not null)
            .ToDictionary(item => item.Path, item => item.Text!, StringComparer.Ordinal);

    /// <summary>Returns the key of the compose file that is at the position of a fault, or last before it.</summary>
    private static string KeyOf(SpecFault fault, YamlMap document, string main)
    {
        static IEnumerable<YamlText> KeysIn(YamlNode node) =>
            ((node as YamlMap)?.Entries ?? []).SelectMany(entry => KeysIn(entry.Value).Prepend(entry.Key));

        return KeysIn(document)
            .Where(key => (key.At.File ?? main) == fault.File)
            .Where(key => (key.At.Line, key.At.Column).CompareTo((fault.Line, fault.Column)) <= 0)
            .MaxBy(key => (key.At.Line, key.At.Column))
            ?.Value
            ?? "services";
    }

    /// <summary>Determines the project name as compose does: from the environment, then the file, then the folder name.</summary>
    internal static string NameOf(ComposeSection document, ComposeInterpolator interpolator, ComposeEnvironment environment)
    {
        var declared = document.Text("name");
        var names = new[]
        {
            interpolator.ValueOf("COMPOSE_PROJECT_NAME"),
            declared,
            environment.Folder.TrimEnd('/').Split('/')[^1],
            "project",
        };
        return names
            .Select(name => InvalidCharacters().Replace((name ?? "").ToLowerInvariant(), "").TrimStart('-', '_'))
            .First(name => name.Length > 0);
    }

    /// <summary>Returns the services that compose would start.</summary>
    private static IReadOnlyList<Service> ActiveServices(
        string yaml,
        ComposeSection document,
        ComposeInterpolator interpolator,
        ImportNotes notes,
        ComposeEnvironment environment
    )
    {
        var all = ((YamlMap)document.Take("services")!)
            .Entries.Select(service => (service.Key, Section: new ComposeSection((YamlMap)service.Value, interpolator, notes)))
            .ToList();
        interpolator.CollectSecrets(all.Select(service => (service.Key.Value, service.Section)));

        var sections = all.Where(service =>
                environment.EnabledServices.Contains(service.Key.Value) || IsActive(service.Key, service.Section)
            )
            .ToList();
        var project = ProjectInfo.Create(
            yaml,
            document,
            sections.ToDictionary(service => service.Key.Value, service => service.Section, StringComparer.Ordinal),
            interpolator
        ) with
        {
            HasOwnProxy = sections.Exists(service => ProjectInfo.IsProxy(service.Section)),
        };
        return
        [
            .. sections.Select(service => ServiceReader.Read(service.Key, service.Section, interpolator, environment, project)),
        ];
    }

    /// <summary>
    /// A service without profiles is always active. Any other service needs one of its profiles to be selected.
    /// </summary>
    internal static bool IsInProfile(ComposeSection service)
    {
        var selected = (service.Variable("COMPOSE_PROFILES") ?? "").Split(',', StringSplitOptions.TrimEntries);
        var profiles = service.Strings("profiles");
        return profiles.Count == 0 || selected.Contains("*") || profiles.Intersect(selected, StringComparer.Ordinal).Any();
    }

    /// <summary>Refuses too many services before their variables are read, which can take long.</summary>
    private static SpecFault? FindExcess(string file, ComposeSection document, ComposeEnvironment environment)
    {
        var (services, at) = (document.Child("services"), document.PositionOf("services"));
        var count = services.Names.Count(name => environment.EnabledServices.Contains(name) || IsInProfile(services.Child(name)));
        return count > Model.Components.SpecLimits.Parts
            ? new SpecFault(
                at.File ?? file,
                at.Line,
                at.Column,
                $"the project has {count} services, but at most {Model.Components.SpecLimits.Parts} are allowed; split it into several projects"
            )
            : null;
    }

    private static bool IsActive(YamlText name, ComposeSection service)
    {
        var profiles = service.Strings("profiles");
        var isActive = IsInProfile(service);
        if (!isActive)
        {
            service.AddNote(
                name.At,
                name.Value,
                $"the service was skipped because its profile is not active. Put COMPOSE_PROFILES={profiles[0]} in "
                    + "front of this command to include it"
            );
        }

        return isActive;
    }

    [GeneratedRegex("[^a-z0-9_-]+", RegexOptions.CultureInvariant)]
    private static partial Regex InvalidCharacters();
}
