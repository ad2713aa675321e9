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
    /// A process that served a port of the previous run, such as a container engine's proxy, may exit slightly later than the
    /// run.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <returns>A message naming the port and its owner, or null if all ports are free.</returns>
    public static async Task<string?> FindAsync(StartRequest request, CancellationToken stop)
    {
        for (var startedAt = Stopwatch.GetTimestamp(); ; await Task.Delay(PollInterval, stop))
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
    /// Under systemd the daemon cannot inspect processes of other users or with more privileges, so the owner may be unknown.
    /// </summary>
    private static string HolderOf(int port) =>
        Listeners.FindOlderListener(port, long.MaxValue) is { } pid
            ? $"{Path.GetFileName(ProcessTable.ExecutableOf(pid)) ?? "another program"} (process {pid})"
            : "another program";
}
