using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>A service of a compose file, with the information that other services need about it.</summary>
internal sealed class Service(YamlText key, ComposeSection section)
{
    public string Name => key.Value;

    public YamlText Key => key;

    public ComposeSection Keys => section;

    /// <summary>
    /// The environment variables with the values that the container sees. The values are not yet converted to component file
    /// syntax.
    /// </summary>
    public required IReadOnlyList<ServiceVariable> Environment { get; init; }

    /// <summary>
    /// The command that replaces the image's entry point. Null uses the image's entry point; an empty list removes it.
    /// </summary>
    public required IReadOnlyList<string>? Entrypoint { get; init; }

    /// <summary>The service's command. Empty to use the image's command.</summary>
    public required IReadOnlyList<string> Command { get; init; }

    /// <summary>The entry point followed by the command.</summary>
    public IEnumerable<string> Arguments => [.. Entrypoint ?? [], .. Command];

    public required IReadOnlyList<ServiceHook> Hooks { get; init; }

    public required IReadOnlyList<ServicePort> Ports { get; init; }

    public required ServiceRoutes Routes { get; init; }

    public required IReadOnlyList<ServiceVolume> Volumes { get; init; }

    /// <summary>The services that must start before this one, each with its 'depends_on' condition.</summary>
    public required IReadOnlyList<(string Service, string Condition)> DependsOn { get; init; }

    /// <summary>The names by which other services reach this service in compose.</summary>
    public required IReadOnlyList<string> HostNames { get; init; }

    /// <summary>Returns the position of the first of these keys that the service has, or else that of its name.</summary>
    public SourcePosition PositionOf(params string[] keys) =>
        Array.Find(keys, name => section.Peek(name) is not null) is { } found ? section.PositionOf(found) : key.At;
}
