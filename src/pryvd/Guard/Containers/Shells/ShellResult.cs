namespace Pryvd.Guard.Containers.Shells;

/// <summary>The end of a command that a shell has run.</summary>
/// <param name="ExitCode">Null if the command was killed because it timed out or was cancelled.</param>
internal sealed record ShellResult(int? ExitCode);
