namespace Pryvd.Cli;

/// <summary>The exit codes that scripts rely on.</summary>
internal static class ExitCode
{
    public const int Done = 0;
    public const int Failed = 1;
    public const int WrongUsage = 2;
    public const int NoLeader = 3;
    public const int NotFound = 4;
    public const int Conflict = 5;

    /// <summary>128 + SIGINT, the conventional exit code of an interrupted command.</summary>
    public const int Interrupted = 130;

    /// <summary>The description of each exit code, as shown in the help and the manual.</summary>
    public static readonly IReadOnlyList<(string Code, string Meaning)> Meanings =
    [
        ($"{Done}", "done"),
        ($"{Failed}", "failed, or a value was rejected"),
        ($"{WrongUsage}", "wrong usage or settings; no request was sent to the daemon"),
        ($"{NoLeader}", "no leader or quorum"),
        ($"{NotFound}", "not found"),
        ($"{Conflict}", "conflict"),
        ($"{Interrupted}", "interrupted"),
    ];
}
