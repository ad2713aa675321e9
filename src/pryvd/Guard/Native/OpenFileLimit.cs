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
    /// Lowers the open-file limit of a short-lived command just after it has started. A wrapper process is not used, because it
    /// would double the cost of a health check. On a busy machine the command may briefly run with the higher limit that it
    /// inherited.
    /// </summary>
    public static void ApplyTo(int pid)
    {
        if (Sys.GetLimits(NoFileResource, out var own) == 0)
        {
            _ = Sys.SetLimitsOf(pid, NoFileResource, own with { Soft = Math.Min(LoginSoftLimit, own.Hard) }, 0);
        }
    }

    /// <summary>
    /// The command prefix that lowers the open-file limit of an instance: prlimit (util-linux) sets its own limit and then
    /// executes the program. A wrapper is needed because posix_spawn cannot set limits, and changing the limit of this process
    /// would affect all its threads. If prlimit is not installed, the program inherits the limit of this process.
    /// </summary>
    public static IReadOnlyList<string> WrapperCommand { get; } =
        _prlimitPaths.FirstOrDefault(File.Exists) is { } prlimit && Sys.GetLimits(NoFileResource, out var own) == 0
            ? [prlimit, $"--nofile={Math.Min(LoginSoftLimit, own.Hard)}:"]
            : [];
}
