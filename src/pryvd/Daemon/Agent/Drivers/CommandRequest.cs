using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// A request to run a short-lived command. The process driver starts the command in the same way as it starts instances.
/// </summary>
/// <param name="Command">Absolute path of the executable, followed by its arguments.</param>
/// <param name="Environment">The complete environment.</param>
/// <param name="User">Null for the daemon's user.</param>
/// <param name="TimeoutMs">After this time the command and all its child processes are killed.</param>
/// <param name="Output">Path for standard output.</param>
/// <param name="Error">Path for standard error.</param>
public sealed record CommandRequest(
    IReadOnlyList<string> Command,
    IReadOnlyDictionary<string, string> Environment,
    string WorkingDirectory,
    string? User,
    int TimeoutMs,
    string Output,
    string Error
)
{
    /// <summary>
    /// Identifies the container in which the command executes, using the container's executables and environment. Null to execute
    /// on the host.
    /// </summary>
    public (InstanceId Instance, long Run)? Inside { get; init; }

    /// <summary>
    /// Whether a shell that stays in the container may run the command instead of the container engine. The command must be safe
    /// to repeat, because the engine runs it again if that shell dies.
    /// </summary>
    public bool PrefersShell { get; init; }

    /// <summary>Whether the streams go to the container's main process, which starts now. No other program runs.</summary>
    public bool Attaches { get; init; }

    /// <summary>Path for standard input, or null for none.</summary>
    public string? Input { get; init; }

    /// <summary>
    /// Terminal size for a command in a container, or null for no terminal. A terminal merges standard output and standard error.
    /// </summary>
    public (int Columns, int Rows)? Terminal { get; init; }

    /// <summary>Resource limits for a command on the host.</summary>
    public ResourceLimits Limits { get; init; } = ResourceLimits.None;

    /// <summary>Optional callback that receives a handle for controlling the running command.</summary>
    public Action<RunningCommand>? OnStarted { get; init; }
}

/// <summary>Controls a running command. Calls have no effect if the command has exited or the driver is too old.</summary>
/// <param name="SignalAsync">Sends a signal to the command and all its child processes.</param>
/// <param name="ResizeAsync">Sets the columns and rows of the terminal.</param>
public sealed record RunningCommand(Func<int, Task> SignalAsync, Func<int, int, Task> ResizeAsync);

/// <param name="ExitCode">Null if the command was killed at its timeout.</param>
public sealed record CommandExit(int? ExitCode);
