using Pryvd.Model.Fields;

namespace Pryvd.Specs.Compose;

/// <summary>Reads the settings of a service that other services need to know.</summary>
internal static class ServiceReader
{
    private const string Started = "service_started";

    public static Service Read(YamlText key, Section service, Texts texts, ComposeSurroundings around, ProjectFacts project)
    {
        var environment = ServiceVariable.Of(service, texts, around);
        var (ports, routes) = (ServicePort.Of(service, texts), ServiceRoutes.Of(service, environment, project));
        return new Service(key, service)
        {
            Environment = environment,
            Entrypoint = service.Take("entrypoint") is null ? null : Words(service, "entrypoint"),
            Command = Words(service, "command"),
            Ports = routes.Port is { } port && ports.All(known => known.Number != port) ? [.. ports, ServicePort.Used(port, key.At)] : ports,
            Routes = routes,
            Volumes = VolumesOf(key.Value, service, texts, around, project, []),
            DependsOn = DependsOn(service),
            HostNames = HostNames(service, texts),
        };
    }

    private static IReadOnlyList<string> Words(Section service, string key)
    {
        var given = service.Words(key);
        if (service.Take(key) is not YamlText)
        {
            return given;
        }

        var text = given[0];
        if (ShellWords.Split(text) is not { } split)
        {
            service.Note(key, "a quote is not closed; the arguments were split at spaces");
            return text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        }

        if (split.Dropped.Length > 0)
        {
            service.Note(key, $"compose does not use a shell and drops '{Model.Clip.To(Texts.ForComponent(split.Dropped), 64)}', so the import drops it too; to run the whole line, write [sh, -c, '...']");
        }

        return split.Words;
    }

    /// <summary>Returns the dependencies, including those implied by 'links' and 'volumes_from'.</summary>
    private static IReadOnlyList<(string Service, string Condition)> DependsOn(Section service)
    {
        var said = service.Take("depends_on") is YamlMap map
            ? map.Entries.Select(entry => (entry.Key.Value, (entry.Value as YamlMap)?.Find("condition") is { } condition ? service.Fill(condition) : Started))
            : service.Texts("depends_on").Select(name => (name, Started));
        var named = ((service.Look("links") as YamlList)?.Items ?? []).Concat((service.Look("volumes_from") as YamlList)?.Items ?? []).Select(service.Fill).Where(name => !IsOfContainer(name));
        return [.. said.Concat(named.Select(name => (name.Split(':')[0], Started))).DistinctBy(needed => needed.Item1)];
    }

    private static bool IsOfContainer(string name) => name.StartsWith("container:", StringComparison.Ordinal);

    /// <summary>Returns the service's own volumes and those that it inherits from other services.</summary>
    private static IReadOnlyList<ServiceVolume> VolumesOf(string name, Section service, Texts texts, ComposeSurroundings around, ProjectFacts project, IReadOnlyList<string> seen)
    {
        var own = ServiceVolume.Of(service, texts, around, project.Volumes).Select(volume => seen.Count > 0 && volume is { Source.Length: 0, IsTemporary: false } ? volume with { Source = $"{name}:{volume.Target}" } : volume);
        var others = service.Texts("volumes_from").Select(text => (Text: text, Words: text.Split(':'))).ToList();
        others.Where(other => IsOfContainer(other.Text)).ToList().ForEach(other => service.Note("volumes_from", $"'{Model.Clip.To(other.Text, 64)}' is not part of this project, so its folders are missing; list them under 'data'"));
        var lent = others.Where(other => !IsOfContainer(other.Text) && !seen.Contains(other.Words[0], StringComparer.Ordinal) && project.Services.ContainsKey(other.Words[0]))
            .SelectMany(other => VolumesOf(other.Words[0], project.Services[other.Words[0]], texts, around, project, [.. seen, name]).Select(volume => other.Words.Contains("ro") ? volume with { IsReadOnly = true } : volume));
        return [.. lent.Concat(own).GroupBy(volume => volume.Target, StringComparer.Ordinal).Select(same => same.Last())];
    }

    private static IReadOnlyList<string> HostNames(Section service, Texts texts) =>
    [
        .. new[] { "container_name", "hostname" }.Select(key => texts.Of(service.Look(key))).Where(name => name.Length > 0),
        .. ((service.Look("networks") as YamlMap)?.Entries ?? []).Select(network => (network.Value as YamlMap)?.Find("aliases")).OfType<YamlList>().SelectMany(list => list.Items.Select(texts.Of)),
    ];
}
