using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Reads the settings of a compose service that the conversion of the other services depends on.</summary>
internal static class ServiceReader
{
    private const string Started = "service_started";

    public static Service Read(
        YamlText key,
        ComposeSection service,
        ComposeInterpolator interpolator,
        ComposeEnvironment composeEnvironment,
        ProjectInfo project
    )
    {
        var environment = ServiceVariable.ReadAll(service, interpolator, composeEnvironment);
        var ports = ServicePort.ReadAll(service, interpolator);
        var routes = ServiceRoutes.Read(key.Value, service, environment, ports, project);
        var routedOnly = routes.Ports.Except(ports.Where(port => port.IsTcp).Select(port => port.Number));
        return new Service(key, service)
        {
            Environment = environment,
            Entrypoint = service.Take("entrypoint") is null ? null : ReadArguments(service, "entrypoint"),
            Command = ReadArguments(service, "command"),
            Ports = [.. ports, .. routedOnly.Select(port => ServicePort.Inferred(port, key.At))],
            Routes = routes,
            Hooks = ServiceHook.ReadAll(service, interpolator, composeEnvironment),
            Volumes = VolumesOf(key.Value, service, interpolator, composeEnvironment, project, []),
            DependsOn = DependsOn(service),
            HostNames = HostNames(service, interpolator),
        };
    }

    /// <summary>
    /// Returns the services that start with this one. An optional dependency does so only if its profile is selected.
    /// </summary>
    public static IEnumerable<string> NeedsOf(ComposeSection service, Func<string, bool> isActive)
    {
        var needs = DependsOn(service)
            .Select(needed => needed.Service)
            .Where(name => isActive(name) || service.Child("depends_on").Child(name).Flag("required") != false);
        return service.Text("network_mode")?.Split(':') is ["service", var owner] ? needs.Append(owner) : needs;
    }

    public static IReadOnlyList<string> ReadArguments(ComposeSection service, string key)
    {
        var arguments = service.Arguments(key);
        if (service.Take(key) is not YamlText)
        {
            return arguments;
        }

        var text = arguments[0];
        if (SplitCommand.Split(text) is not { } split)
        {
            service.AddNote(key, "a quote is not closed; the arguments were split at spaces");
            return text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        }

        if (split.Remainder.Length > 0)
        {
            service.AddNote(
                key,
                "compose does not use a shell and drops "
                    + $"'{Model.Clip.To(ComposeInterpolator.ForComponent(split.Remainder), 64)}', so the import drops it too. "
                    + "To run the whole line, write [sh, -c, '...']"
            );
        }

        return WithSecretsSplit(service, text, split.Arguments);
    }

    /// <summary>
    /// Splits a command into arguments as compose does, after interpolation. A secret that contains spaces or quotes can
    /// therefore produce several arguments. Each such argument is stored as a separate secret.
    /// </summary>
    private static IReadOnlyList<string> WithSecretsSplit(ComposeSection service, string text, IReadOnlyList<string> arguments)
    {
        var secrets = service.SecretsIn(text);
        if (secrets.Count == 0 || SplitCommand.Split(Reveal(text)) is not { } actual)
        {
            return arguments;
        }

        var known = arguments.ToLookup(Reveal, StringComparer.Ordinal);
        return
        [
            .. actual.Arguments.Select(argument =>
                known[argument].FirstOrDefault() ?? Placeholder(service.KeyOf($"{secrets.Keys.First()}_WORD", argument))
            ),
        ];

        string Reveal(string sealedText) =>
            secrets.Aggregate(sealedText, (rest, secret) =>
                rest.Replace(Placeholder(secret.Key), secret.Value, StringComparison.Ordinal)
            );

        static string Placeholder(string key) => ComposeInterpolator.Variable(ClusterVariables.Prefix + key);
    }

    /// <summary>Returns the dependencies, including those implied by 'links' and 'volumes_from'.</summary>
    private static IReadOnlyList<(string Service, string Condition)> DependsOn(ComposeSection service)
    {
        var declared = service.Take("depends_on") is YamlMap map
            ? map.Entries.Select(entry =>
                (
                    entry.Key.Value,
                    (entry.Value as YamlMap)?.Find("condition") is { } condition ? service.Fill(condition) : Started
                )
            )
            : service.Strings("depends_on").Select(name => (name, Started));
        foreach (var (name, settings) in (service.Peek("depends_on") as YamlMap)?.Entries ?? [])
        {
            if (settings is YamlMap options && service.Wrap(options).IsTrue("restart"))
            {
                service.AddNote(
                    name.At,
                    "depends_on",
                    $"'restart: true' has no effect: the service keeps running when '{name.Value}' is updated or "
                        + "restarted. Use 'pryvd restart' if it does not reconnect"
                );
            }
        }

        var named = ((service.Peek("links") as YamlList)?.Items ?? [])
            .Concat((service.Peek("volumes_from") as YamlList)?.Items ?? [])
            .Select(service.Fill)
            .Where(name => !IsContainerReference(name));
        return [.. declared.Concat(named.Select(name => (name.Split(':')[0], Started))).DistinctBy(needed => needed.Item1)];
    }

    private static bool IsContainerReference(string name) => name.StartsWith("container:", StringComparison.Ordinal);

    /// <summary>Returns the service's own volumes and those that it inherits from other services.</summary>
    private static IReadOnlyList<ServiceVolume> VolumesOf(
        string name,
        ComposeSection service,
        ComposeInterpolator interpolator,
        ComposeEnvironment composeEnvironment,
        ProjectInfo project,
        IReadOnlyList<string> chain
    )
    {
        var own = ServiceVolume
            .ReadAll(service, interpolator, composeEnvironment, project.Volumes)
            .Select(volume =>
                chain.Count > 0 && volume is { Source.Length: 0, IsTmpfs: false }
                    ? volume with
                    {
                        Source = $"{name}:{volume.Target}",
                    }
                    : volume
            );
        var others = service.Strings("volumes_from").Select(text => (Text: text, Fields: text.Split(':'))).ToList();
        others
            .Where(other => IsContainerReference(other.Text))
            .ToList()
            .ForEach(other =>
                service.AddNote(
                    "volumes_from",
                    $"'{Model.Clip.To(other.Text, 64)}' is not part of this project, so its volumes were not imported; "
                        + "list them under 'data'"
                )
            );
        var inherited = others
            .Where(other =>
                !IsContainerReference(other.Text)
                && !chain.Contains(other.Fields[0], StringComparer.Ordinal)
                && project.Services.ContainsKey(other.Fields[0])
            )
            .SelectMany(other =>
                VolumesOf(
                        other.Fields[0],
                        project.Services[other.Fields[0]],
                        interpolator,
                        composeEnvironment,
                        project,
                        [.. chain, name]
                    )
                    .Select(volume => other.Fields.Contains("ro") ? volume with { IsReadOnly = true } : volume)
            );
        return [.. inherited.Concat(own).GroupBy(volume => volume.Target, StringComparer.Ordinal).Select(same => same.Last())];
    }

    private static IReadOnlyList<string> HostNames(ComposeSection service, ComposeInterpolator interpolator) =>
        [
            .. new[] { "container_name", "hostname" }
                .Select(key => interpolator.Interpolate(service.Peek(key)))
                .Where(name => name.Length > 0),
            .. ((service.Peek("networks") as YamlMap)?.Entries ?? [])
                .Select(network => (network.Value as YamlMap)?.Find("aliases"))
                .OfType<YamlList>()
                .SelectMany(list => list.Items.Select(interpolator.Interpolate)),
        ];
}
