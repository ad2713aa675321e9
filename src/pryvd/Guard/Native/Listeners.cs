using System.Globalization;

namespace Pryvd.Guard.Native;

/// <summary>Finds the processes that listen on this machine's TCP ports.</summary>
internal static class Listeners
{
    private const int LocalAt = 1;
    private const int StateAt = 3;
    private const int InodeAt = 9;
    private const string Listening = "0A";
    private static readonly string[] _tables = ["/proc/net/tcp", "/proc/net/tcp6"];

    /// <summary>
    /// Whether any process listens on the port. This check needs no privileges, whereas identifying the process does.
    /// </summary>
    public static bool IsTaken(int port) => SocketsOf(port).Count > 0;

    /// <summary>Returns the ports on which any process of a network namespace listens.</summary>
    /// <param name="folder">The folder with the socket tables of the network namespace: /proc/PID/net.</param>
    public static HashSet<int> PortsIn(string folder) =>
        [
            .. _tables
                .Select(table => Path.Combine(folder, Path.GetFileName(table)))
                .Where(File.Exists)
                .SelectMany(File.ReadLines)
                .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .Where(fields => fields.Length > InodeAt && fields[StateAt] == Listening)
                .Select(fields => int.Parse(fields[LocalAt].Split(':')[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture)),
        ];

    /// <summary>
    /// Finds a process that listens on the port and started before the given time. Returns null if no process listens. Also
    /// returns null if a process that started later listens too, because that process is assumed to be the instance itself.
    /// </summary>
    /// <param name="ticks">Start time as in <see cref="ProcessStat"/>.</param>
    public static int? FindOlderListener(int port, long ticks)
    {
        var sockets = SocketsOf(port);
        if (sockets.Count == 0)
        {
            return null;
        }

        var all = ProcessTable.All().ToLookup(process => process.Stat.StartTicks >= ticks, process => process.Pid);
        return all[true].Any(pid => Holds(pid, sockets))
            ? null
            : all[false].Select(pid => (int?)pid).FirstOrDefault(pid => Holds(pid!.Value, sockets));
    }

    private static HashSet<string> SocketsOf(int port)
    {
        var end = port.ToString("X4", CultureInfo.InvariantCulture);
        return _tables
            .Where(File.Exists)
            .SelectMany(File.ReadLines)
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(fields =>
                fields.Length > InodeAt
                && fields[StateAt] == Listening
                && fields[LocalAt].EndsWith(':' + end, StringComparison.Ordinal)
            )
            .Select(fields => $"socket:[{fields[InodeAt]}]")
            .ToHashSet(StringComparer.Ordinal);
    }

    private static bool Holds(int pid, HashSet<string> sockets)
    {
        try
        {
            return Directory
                .EnumerateFiles($"/proc/{pid}/fd")
                .Any(file => new FileInfo(file).LinkTarget is { } target && sockets.Contains(target));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process has exited or access is denied. Treat the process as not listening.
            return false;
        }
    }
}
