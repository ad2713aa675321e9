using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>A compose project after merging and interpolation, for the commands that do not deploy it.</summary>
/// <param name="Document">Has all services, whatever their profiles are.</param>
internal sealed record ComposeModel(string Name, YamlMap Document, IReadOnlyList<ComposeModel.Entry> Services)
{
    /// <inheritdoc cref="ImportNotes.Refusal"/>
    public SpecFault? Refusal { get; private init; }

    /// <summary>The volumes that belong to the project, as <see cref="ProjectRecord.Sources"/> names them.</summary>
    public IEnumerable<string> OwnVolumes =>
        from volume in (Document.Find("volumes") as YamlMap)?.Entries ?? []
        let settings = volume.Value as YamlMap ?? YamlNodes.EmptyMap
        where settings.Find("external") is null || ComposeUnits.Flag(settings.Text("external")) == false
        select FolderNames.VolumePrefix + settings.Text("name", $"{Name}_{volume.Key.Value}");

    public static (ComposeModel? Model, SpecFault? Fault) Load(string file, string yaml, ComposeEnvironment environment)
    {
        var notes = new ImportNotes(file, _ => null);
        var interpolator = new ComposeInterpolator(environment, notes, notesEachSecret: false);
        var (document, _, fault) = ComposeFile.Open(file, yaml, interpolator, environment);
        if (document is null)
        {
            return (null, fault);
        }

        ComposeSchema.Check(document, notes);
        var root = new ComposeSection(document, interpolator, notes);
        var name = interpolator.Project = ComposeProject.NameOf(root, interpolator, environment);
        bool IsActive(string service) => ComposeProject.IsInProfile(root.Child("services").Child(service));
        var services = new List<Entry>();
        foreach (var (key, value) in ((YamlMap)document.Find("services")!).Entries)
        {
            var service = root.Wrap((YamlMap)value);
            var isActive = IsActive(key.Value);
            if (isActive)
            {
                // Reading the variables reports a missing env_file.
                ServiceVariable.ReadAll(service, interpolator, environment);
            }

            services.Add(
                new Entry(
                    key.Value,
                    service.Text("image") ?? $"{name}-{key.Value}",
                    service.Strings("profiles"),
                    isActive,
                    [.. ServiceReader.NeedsOf(service, IsActive)]
                )
            );
        }

        var filled = (YamlMap)Fill(document, interpolator);
        return (new ComposeModel(name, filled, services) { Refusal = notes.Refusal }, null);
    }

    /// <summary>Returns the services and all that they depend on.</summary>
    public IReadOnlyList<string> WithDependencies(IEnumerable<string> names)
    {
        var all = names.Distinct().ToList();
        for (var i = 0; i < all.Count; i++)
        {
            var needs = Services.Where(service => service.Name == all[i]).SelectMany(service => service.Needs);
            all.AddRange([.. needs.Intersect(Services.Select(service => service.Name)).Except(all)]);
        }

        return all;
    }

    /// <summary>Escapes the remaining dollar signs, so that the result means the same as a compose file.</summary>
    private static YamlNode Fill(YamlNode node, ComposeInterpolator interpolator) =>
        node switch
        {
            YamlMap map => map with
            {
                Entries = [.. map.Entries.Select(entry => KeyValuePair.Create(entry.Key, Fill(entry.Value, interpolator)))],
            },
            YamlList list => list with { Items = [.. list.Items.Select(item => Fill(item, interpolator))] },
            YamlText text when text.Value.Contains('$') => YamlNodes.From(
                interpolator.Interpolate(text).Replace("$", "$$", StringComparison.Ordinal)
            ),
            _ => node,
        };

    /// <param name="IsActive">Whether the service has no profile, or a selected one.</param>
    public sealed record Entry(
        string Name,
        string Image,
        IReadOnlyList<string> Profiles,
        bool IsActive,
        IReadOnlyList<string> Needs
    );
}
