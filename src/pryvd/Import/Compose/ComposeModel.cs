using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>A compose project after merging and interpolation, for the commands that do not deploy it.</summary>
/// <param name="Document">Has all services, whatever their profiles are.</param>
internal sealed record ComposeModel(string Name, YamlMap Document, IReadOnlyList<ComposeModel.Entry> Services)
{
    /// <inheritdoc cref="ImportNotes.Refusal"/>
    public SpecFault? Refusal { get; private init; }

    /// <summary>Looks a name up in the caller's environment and in the project's env files.</summary>
    public Func<string, string?> Variable { get; private init; } = _ => null;

    /// <summary>The volumes of the project that an active service mounts, as <see cref="ProjectRecord.Sources"/> names them.</summary>
    public IEnumerable<string> OwnVolumes =>
        from key in Services.Where(service => service.IsActive).SelectMany(service => service.Volumes).Distinct()
        where (Document.Find("volumes") as YamlMap)?.Find(key) is not null && !IsExternal(SettingsOf(key))
        select FolderNames.VolumePrefix + VolumeNameOf(key);

    /// <summary>Returns the full name of a volume, which the container engine would use.</summary>
    public string VolumeNameOf(string key)
    {
        var settings = SettingsOf(key);
        var external = settings.Find("external") as YamlMap ?? YamlNodes.EmptyMap;
        return settings.Text("name", external.Text("name", IsExternal(settings) ? key : $"{Name}_{key}"));
    }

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
                {
                    Volumes =
                    [
                        .. service
                            .Items("volumes")
                            .Select(item =>
                                item is YamlMap map ? service.Wrap(map).Text("source") ?? "" : service.Fill(item).Split(':')[0]
                            ),
                    ],
                    ContainerName = service.Text("container_name"),
                    IsScaledToZero = ServicePart.IsScaledToZero(service),
                    HasFiles =
                        service.Items("volumes").Count
                            + service.Items("configs").Count
                            + service.Items("secrets").Count
                            + service.Items("volumes_from").Count
                        > 0,
                }
            );
        }

        var filled = (YamlMap)Fill(document, interpolator);
        return (new ComposeModel(name, filled, services) { Refusal = notes.Refusal, Variable = interpolator.ValueOf }, null);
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

    private static bool IsExternal(YamlMap volume) =>
        volume.Find("external") is not null && ComposeUnits.Flag(volume.Text("external")) != false;

    private YamlMap SettingsOf(string volume) =>
        (Document.Find("volumes") as YamlMap)?.Find(volume) as YamlMap ?? YamlNodes.EmptyMap;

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
    )
    {
        /// <summary>The sources of its mounts.</summary>
        public IReadOnlyList<string> Volumes { get; init; } = [];

        public string? ContainerName { get; init; }

        public bool IsScaledToZero { get; init; }

        /// <summary>Whether it may mount a local file.</summary>
        public bool HasFiles { get; init; }
    }
}
