namespace Pryvd.Guard.Native;

/// <summary>
/// Resets the soft open-file limit of child processes to the value of a normal login. .NET raises its soft limit to the hard
/// limit. Programs that inherit such a high limit fail in select() or close a million descriptors at startup. A program can still
/// raise its own limit.
/// </summary>
internal static class OpenFileLimit
{
    private const int NoFileResource = 7;
    private const ulong LoginSoftLimit = 1024;
    private static readonly string[] _prlimitPaths = ["/usr/bin/prlimit", "/bin/prlimit"];

    /// <summary>
    /// The command prefix that lowers the limit: prlimit (util-linux) sets its own and then executes the program. posix_spawn
    /// cannot set limits, a change in this process would affect all its threads, and one after the start could undo the program's
    /// own. If prlimit is not installed, the program inherits the limit of this process.
    /// </summary>
    public static IReadOnlyList<string> WrapperCommand { get; } =
        _prlimitPaths.FirstOrDefault(File.Exists) is { } prlimit && Sys.GetLimits(NoFileResource, out var own) == 0
            ? [prlimit, $"--nofile={Math.Min(LoginSoftLimit, own.Hard)}:"]
            : [];
}
