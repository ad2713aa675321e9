namespace Pryvd.Guard.Containers.Shells;

/// <summary>A command for a <see cref="CommandShell"/>.</summary>
/// <param name="Environment">NAME=VALUE entries that are added to the environment of the container.</param>
/// <param name="IsOver">Returns whether the command has timed out or was cancelled.</param>
internal sealed record ShellCommand(
    IReadOnlyList<string> Arguments,
    IEnumerable<string> Environment,
    Stream Output,
    Stream Error,
    Func<bool> IsOver
);
