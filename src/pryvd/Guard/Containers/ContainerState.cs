using System.Text.Json;
using Pryvd.Guard.Resolver;

namespace Pryvd.Guard.Containers;

/// <summary>The state of a container as its engine reports it.</summary>
/// <param name="Status">The status as the container engine names it, such as created, running, paused or exited.</param>
/// <param name="Pid">Host pid of the main process, or 0 if there is none.</param>
/// <param name="ExitCode">As in a shell: 128 plus the signal number if a signal killed the process.</param>
/// <param name="Guard">
/// The id of the guard process that owns the container, or null if pryvd does not manage the container.
/// </param>
internal sealed record ContainerState(string Id, string Status, int Pid, int ExitCode, bool IsOutOfMemory, string? Guard)
{
    /// <summary>The instance id from the container's label, if present.</summary>
    public string? Instance { get; private init; }

    /// <summary>Null unless the container was created to outlive its run.</summary>
    public ContainerFingerprint? Fingerprint { get; private init; }

    /// <summary>The variable with the container's generation, as NAME=VALUE, or null.</summary>
    public string? Generation { get; private init; }

    /// <summary>The time of the latest start, in the engine's format.</summary>
    public string StartedAt { get; private init; } = "";

    /// <summary>Names of the container's volumes.</summary>
    public IReadOnlyList<string> Volumes { get; private init; } = [];

    /// <summary>Whether the container has a terminal.</summary>
    public bool HasTerminal { get; private init; }

    /// <summary>The file in which the engine keeps the container's output, or empty.</summary>
    public string LogPath { get; private init; } = "";

    /// <summary>Whether the engine keeps the container's output.</summary>
    public bool HasLog { get; private init; }

    /// <summary>Null unless the container has a network of its own.</summary>
    public NameFiles? NameFiles { get; private init; }

    private const int BySignal = 128;
    private const int LastSignal = 64;

    /// <summary>The main process has exited and its exit code is known.</summary>
    public bool HasExited => Status is "exited" or "dead";

    /// <summary>Whether the container engine reports that the container has never run.</summary>
    public bool IsNew => Status == "created";

    public bool IsPaused => Status == "paused";

    public (int? ExitCode, int Signal) Exit =>
        ExitCode is > BySignal and <= BySignal + LastSignal ? (null, ExitCode - BySignal) : (ExitCode, 0);

    /// <summary>Parses the response to an inspect request.</summary>
    public static ContainerState Parse(JsonElement container)
    {
        var state = container.GetProperty("State");
        var labels = container.GetProperty("Config").GetProperty("Labels");
        return new ContainerState(
            container.GetProperty("Id").GetString() ?? "",
            state.GetProperty("Status").GetString() ?? "",
            state.GetProperty("Pid").GetInt32(),
            state.GetProperty("ExitCode").GetInt32(),
            state.GetProperty("OOMKilled").GetBoolean(),
            LabelOf(labels, ContainerRequests.Label)
        )
        {
            Instance = LabelOf(labels, ContainerRequests.Instance),
            Fingerprint = ContainerFingerprint.Parse(LabelOf(labels, ContainerFingerprint.Label)),
            Generation = VariablesOf(container).FirstOrDefault(ContainerFingerprint.IsGeneration),
            StartedAt = state.TryGetProperty("StartedAt", out var startedAt) ? $"{startedAt}" : "",
            Volumes = ContainerVolumes.NamesIn(container),
            NameFiles = NameFiles.Parse(container),
            LogPath = container.TryGetProperty("LogPath", out var logPath) ? logPath.GetString() ?? "" : "",
            HasLog = LogDriverOf(container) != "none",
            HasTerminal =
                container.GetProperty("Config").TryGetProperty("Tty", out var tty) && tty.ValueKind == JsonValueKind.True,
        };
    }

    private static IEnumerable<string> VariablesOf(JsonElement container) =>
        container.GetProperty("Config").TryGetProperty("Env", out var variables) && variables.ValueKind == JsonValueKind.Array
            ? variables.EnumerateArray().Select(variable => $"{variable}")
            : [];

    private static string? LogDriverOf(JsonElement container) =>
        container.TryGetProperty("HostConfig", out var host)
        && host.ValueKind == JsonValueKind.Object
        && host.TryGetProperty("LogConfig", out var log)
            ? LabelOf(log, "Type")
            : null;

    private static string? LabelOf(JsonElement labels, string name) =>
        labels.ValueKind == JsonValueKind.Object && labels.TryGetProperty(name, out var value) ? value.GetString() : null;
}
