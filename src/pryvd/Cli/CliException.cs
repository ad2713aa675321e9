namespace Pryvd.Cli;

/// <summary>Ends a command: what happened and why, and what to do if that is known.</summary>
internal sealed class CliException(int exitCode, string message, string? hint = null) : Exception(message)
{
    public int ExitCode { get; } = exitCode;

    public string? Hint { get; } = hint;

    /// <summary>One of <see cref="ErrorCodes"/>.</summary>
    public string Code { get; private init; } = ErrorCodes.FromExitCode(exitCode);

    public CliException WithCode(string code) => new(ExitCode, Message, Hint) { Code = code };

    /// <summary>The command line itself is wrong, and the daemon was not asked for anything.</summary>
    public static CliException Usage(string message, string? hint = null) => new(Cli.ExitCode.WrongUsage, message, hint);

    public static CliException Failed(string message, string? hint = null) => new(Cli.ExitCode.Failed, message, hint);
}
