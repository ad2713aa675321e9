using System.Diagnostics;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Checks before a start whether another process listens on a port that the cluster assigned. The instance would otherwise crash
/// in a loop.
/// </summary>
internal static class PortConflicts
{
    /// <summary>
    /// How long to wait for a port to become free. A helper of the previous process, such as a container engine's proxy, may hold
    /// the port slightly longer than the process itself.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <returns>A message naming the port and its owner, or null if all ports are free.</returns>
    public static async Task<string?> FindAsync(StartRequest request, CancellationToken stop)
    {
        for (var startedAt = Stopwatch.GetTimestamp(); ; await Task.Delay(PollInterval, TimeProvider.System, stop))
        {
            if (request.AutoPorts.Where(Listeners.IsTaken).Select(port => (int?)port).FirstOrDefault() is not { } taken)
            {
                return null;
            }

            if (Stopwatch.GetElapsedTime(startedAt) >= Timeout)
            {
                return $"port {taken} {StatusReasons.PortTaken} {HolderOf(taken)} on this machine";
            }
        }
    }

    /// <summary>
    /// Describes the process that listens on the port. The process may be unknown, because under systemd the daemon cannot
    /// inspect processes of other users or with more privileges.
    /// </summary>
    private static string HolderOf(int port) =>
        Listeners.FindOlderListener(port, long.MaxValue) is { } pid
            ? $"{Path.GetFileName(ProcessTable.ExecutableOf(pid)) ?? "another program"} (process {pid})"
            : "another program";
}
