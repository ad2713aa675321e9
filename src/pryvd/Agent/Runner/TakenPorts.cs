using System.Diagnostics;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Checks before a start whether another process listens on a port that the cluster assigned. The instance would otherwise crash
/// in a loop.
/// </summary>
internal static class TakenPorts
{
    /// <summary>
    /// A process that served a port of the previous run, such as a container engine's proxy, may exit slightly later than the
    /// run.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(100);

    /// <returns>A message naming the port and its owner, or null if all ports are free.</returns>
    public static async Task<string?> OfAsync(StartOrder order, CancellationToken stop)
    {
        for (var began = Stopwatch.GetTimestamp(); ; await Task.Delay(Pace, stop))
        {
            if (order.GivenPorts.Where(Listeners.IsTaken).Select(port => (int?)port).FirstOrDefault() is not { } taken)
            {
                return null;
            }

            if (Stopwatch.GetElapsedTime(began) >= Patience)
            {
                return $"port {taken} {StatusNotes.PortTaken} {HolderOf(taken)} on this machine";
            }
        }
    }

    /// <summary>
    /// Under systemd the daemon cannot inspect processes of other users or with more privileges, so the owner may be unknown.
    /// </summary>
    private static string HolderOf(int port) =>
        Listeners.Before(port, long.MaxValue) is { } pid ? $"{Path.GetFileName(ProcessTable.ProgramOf(pid)) ?? "another program"} (process {pid})" : "another program";
}
