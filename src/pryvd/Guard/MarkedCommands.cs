using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Finds the processes of short commands by an identifying environment variable, even if they left their process group or run in
/// a container.
/// </summary>
internal static class MarkedCommands
{
    public const string Variable = "PRYVD_COMMAND";

    private const int MaxSweeps = 10;

    /// <param name="isOurs">Returns whether an environment entry (NAME=VALUE) identifies a process to kill.</param>
    /// <returns>Whether any process was found.</returns>
    public static bool Kill(Func<string, bool> isOurs)
    {
        // Repeat the scan, because a process may fork while it is being killed.
        var sweep = 0;
        for (; sweep < MaxSweeps && ProcessTable.WithVariable(Variable, isOurs).ToList() is { Count: > 0 } found; sweep++)
        {
            found.ForEach(process => Sys.Kill(process.Pid, PosixSignals.Kill));
        }

        return sweep > 0;
    }

    /// <summary>Sends the signal to each process once, followed by SIGCONT so that a stopped process receives it.</summary>
    public static void Signal(Func<string, bool> isOurs, int signal)
    {
        foreach (var (pid, _) in ProcessTable.WithVariable(Variable, isOurs))
        {
            _ = Sys.Kill(pid, signal);
            _ = Sys.Kill(pid, PosixSignals.Continue);
        }
    }
}
