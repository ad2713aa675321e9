namespace Pryvd.Cli;

/// <summary>Stable names for the reasons why a command fails. With <c>-o json</c> the CLI prints them, so scripts need not read messages.</summary>
internal static class ErrorCodes
{
    public const string Failed = "failed";
    public const string Usage = "usage";
    public const string NoLeader = "no_leader";
    public const string NotFound = "not_found";
    public const string Conflict = "conflict";
    public const string InvalidArgument = "invalid_argument";
    public const string PermissionDenied = "permission_denied";
    public const string Timeout = "timeout";
    public const string DaemonUnreachable = "daemon_unreachable";

    /// <summary>The connection was lost after the request was sent, so the command may have been carried out.</summary>
    public const string OutcomeUnknown = "outcome_unknown";

    public const string VersionMismatch = "version_mismatch";
    public const string Internal = "internal";

    public static string FromExitCode(int exitCode) =>
        exitCode switch
        {
            ExitCode.WrongUsage => Usage,
            ExitCode.NoLeader => NoLeader,
            ExitCode.NotFound => NotFound,
            ExitCode.Conflict => Conflict,
            _ => Failed,
        };
}
