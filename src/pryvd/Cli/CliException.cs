namespace Pryvd.Cli;

/// <summary>Ends a command with an exit code, an error message and an optional hint on what to do.</summary>
internal sealed class CliException(int exitCode, string message, string? hint = null) : Exception(message)
{
    public int ExitCode { get; } = exitCode;

    public string? Hint { get; } = hint;

    /// <summary>One of <see cref="ErrorCodes"/>.</summary>
    public string Code { get; private init; } = ErrorCodes.FromExitCode(exitCode);

    public CliException WithCode(string code) => new(ExitCode, Message, Hint) { Code = code };

    /// <summary>The command line is invalid, and no request was sent to the daemon.</summary>
    public static CliException Usage(string message, string? hint = null) => new(Cli.ExitCode.WrongUsage, message, hint);

    public static CliException Failed(string message, string? hint = null) => new(Cli.ExitCode.Failed, message, hint);
}
