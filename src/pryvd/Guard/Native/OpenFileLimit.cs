namespace Pryvd.Guard.Native;

/// <summary>
/// Gives child processes the soft open-file limit of a normal login. .NET raises its own to the hard limit, and programs that
/// inherit that fail in select() or close a million descriptors at startup. A program that needs more can raise the limit itself.
/// </summary>
internal static class OpenFileLimit
{
    private const int NoFileResource = 7;
    private const ulong LoginSoftLimit = 1024;
    private static readonly string[] _prlimitPaths = ["/usr/bin/prlimit", "/bin/prlimit"];

    /// <summary>
    /// Lowers the limit of a short command that has just started. A wrapper process would double the cost of a check. On a busy
    /// machine the command may briefly run with the guard's limit, which rarely matters.
    /// </summary>
    public static void ApplyTo(int pid)
    {
        if (Sys.GetLimits(NoFileResource, out var own) == 0)
        {
            _ = Sys.SetLimitsOf(pid, NoFileResource, own with { Soft = Math.Min(LoginSoftLimit, own.Hard) }, 0);
        }
    }

    /// <summary>
    /// The command prefix for an instance: prlimit (util-linux) sets its own limit and then execs the program. posix_spawn cannot
    /// set limits, and the guard's limits apply to all its threads. Without prlimit, the program inherits the guard's limit.
    /// </summary>
    public static IReadOnlyList<string> WrapperCommand { get; } =
        _prlimitPaths.FirstOrDefault(File.Exists) is { } prlimit && Sys.GetLimits(NoFileResource, out var own) == 0
            ? [prlimit, $"--nofile={Math.Min(LoginSoftLimit, own.Hard)}:"]
            : [];
}
