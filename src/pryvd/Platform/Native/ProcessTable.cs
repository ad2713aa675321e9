using System.Globalization;
using System.Text;

namespace Pryvd.Guard.Native;

/// <summary>
/// Reads process information from /proc. Pids are reused, so only a pid together with its start time identifies a process.
/// </summary>
internal static class ProcessTable
{
    private const int EnvironmentLimit = 4 << 20;

    public static string BootId { get; } = File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();

    /// <summary>Reads the status of a process. Returns null if the process does not exist or is a zombie.</summary>
    public static ProcessStat? Find(int pid)
    {
        try
        {
            return Parse(File.ReadAllText($"/proc/{pid}/stat"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns all processes whose initial environment contains one of these NAME=VALUE entries. Each result includes the
    /// matching entry.
    /// </summary>
    public static IEnumerable<(int Pid, string Line)> WithVariable(string name, IReadOnlySet<string> lines) =>
        WithVariable(name, lines.Contains);

    /// <summary>
    /// Returns all live processes whose initial environment has a matching entry for this variable. Each result includes the
    /// matching entry.
    /// </summary>
    public static IEnumerable<(int Pid, string Line)> WithVariable(string name, Func<string, bool> isWanted)
    {
        var prefix = Encoding.UTF8.GetBytes(name + "=");
        foreach (var pid in Pids())
        {
            if (VariableOf(pid, prefix) is { } line && isWanted(line))
            {
                yield return (pid, line);
            }
        }
    }

    public static IEnumerable<int> Pids()
    {
        foreach (var folder in Directory.EnumerateDirectories("/proc"))
        {
            if (int.TryParse(Path.GetFileName(folder), NumberStyles.None, CultureInfo.InvariantCulture, out var pid))
            {
                yield return pid;
            }
        }
    }

    /// <summary>Returns all live processes.</summary>
    public static IEnumerable<(int Pid, ProcessStat Stat)> All()
    {
        foreach (var pid in Pids())
        {
            if (Find(pid) is { } stat)
            {
                yield return (pid, stat);
            }
        }
    }

    /// <summary>Returns the executable that the process currently runs, or null if it cannot be read.</summary>
    public static string? ExecutableOf(int pid)
    {
        try
        {
            return File.ResolveLinkTarget($"/proc/{pid}/exe", returnFinalTarget: false)?.FullName;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>
    /// Whether all threads of the process are stopped, by SIGSTOP or a debugger, or have exited. A thread that waits for the disk
    /// stops only when its I/O completes.
    /// </summary>
    public static bool IsStopped(int pid)
    {
        try
        {
            return Directory.EnumerateDirectories($"/proc/{pid}/task").All(thread => StateOf(thread) is 'T' or 't' or 'Z' or 'X');
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }

    private static char StateOf(string folder)
    {
        try
        {
            var stat = File.ReadAllText($"{folder}/stat");
            return stat[stat.LastIndexOf(')') + 2];
        }
        catch (IOException)
        {
            return 'X';
        }
    }

    /// <summary>Returns the content of /proc/PID/cgroup, or an empty string if it cannot be read.</summary>
    public static string ControlGroupsOf(int pid)
    {
        try
        {
            return File.ReadAllText($"/proc/{pid}/cgroup");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    /// <summary>
    /// Whether the signal would trigger its default action: the process exists and neither handles nor ignores the signal. Always
    /// false for SIGKILL and SIGSTOP, which cannot have a handler.
    /// </summary>
    public static bool HasDefaultAction(int pid, int signal)
    {
        const int stop = 19;
        try
        {
            return signal is not (PosixSignals.Kill or stop)
                && pid > 0
                && File.ReadLines($"/proc/{pid}/status")
                    .Where(line =>
                        line.StartsWith("SigIgn:", StringComparison.Ordinal)
                        || line.StartsWith("SigCgt:", StringComparison.Ordinal)
                    )
                    .All(line =>
                        (
                            ulong.Parse(
                                line.AsSpan(line.IndexOf('\t', StringComparison.Ordinal) + 1),
                                NumberStyles.HexNumber,
                                CultureInfo.InvariantCulture
                            ) >> (signal - 1)
                            & 1
                        ) == 0
                    );
        }
        catch (IOException)
        {
            return false;
        }
    }

    private static ProcessStat? Parse(string stat)
    {
        // The command name is in parentheses and may contain any character.
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        return fields[0] is "Z" or "X"
            ? null
            : new ProcessStat(
                int.Parse(fields[1], CultureInfo.InvariantCulture),
                int.Parse(fields[2], CultureInfo.InvariantCulture),
                int.Parse(fields[3], CultureInfo.InvariantCulture),
                long.Parse(fields[19], CultureInfo.InvariantCulture)
            );
    }

    /// <summary>Returns the NAME=VALUE entry from the initial environment of the process, or null if there is none.</summary>
    public static string? VariableOf(int pid, string name) => VariableOf(pid, Encoding.UTF8.GetBytes(name + "="));

    /// <summary>Returns the NAME=VALUE entries of the initial environment of the process, or none if it cannot be read.</summary>
    public static string[] VariablesOf(int pid) =>
        Encoding.UTF8.GetString(EnvironmentOf(pid)).Split('\0', StringSplitOptions.RemoveEmptyEntries);

    private static string? VariableOf(int pid, byte[] prefix)
    {
        var environment = EnvironmentOf(pid).AsSpan();
        while (!environment.IsEmpty)
        {
            var end = environment.IndexOf((byte)0);
            var line = end < 0 ? environment : environment[..end];
            if (line.StartsWith(prefix))
            {
                return Encoding.UTF8.GetString(line);
            }

            environment = end < 0 ? default : environment[(end + 1)..];
        }

        return null;
    }

    private static byte[] EnvironmentOf(int pid)
    {
        try
        {
            using var file = new FileStream(
                $"/proc/{pid}/environ",
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite,
                bufferSize: 0
            );
            using var content = new MemoryStream();
            var chunk = new byte[16 << 10];
            while (content.Length < EnvironmentLimit && file.Read(chunk) is var length and > 0)
            {
                content.Write(chunk, 0, length);
            }

            return content.ToArray();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}

/// <summary>Fields from /proc/PID/stat of a live process.</summary>
/// <param name="Parent">The current parent, which may have adopted the process.</param>
/// <param name="Group">The process group.</param>
/// <param name="StartTicks">Start time in clock ticks since boot.</param>
internal sealed record ProcessStat(int Parent, int Group, int Session, long StartTicks);
