namespace Pryvd.Model.Components;

/// <summary>A command that runs in a container after its start or before its stop.</summary>
public sealed record LifecycleCommand(IReadOnlyList<string> Command)
{
    public const string PostStart = "post_start";
    public const string PreStop = "pre_stop";

    /// <summary>The user in the container, or null for that of the main process.</summary>
    public string? User { get; init; }

    /// <summary>Variables in addition to those of the container.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } =
        new SortedDictionary<string, string>(StringComparer.Ordinal);
}
