using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Kills the clones and the instances of namespaces on this node before a disk is full, and keeps them from starting until there
/// is space again. The node decides alone, because a migration can write faster than a leader could react.
/// </summary>
internal sealed class CloneDiskGuard(AgentContext context, TimeProvider clock)
{
    private const long MinReserveBytes = 256L << 20;
    private const long MaxReserveBytes = 5L << 30;
    private const int ReserveDivisor = 20;

    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);
    private static readonly StopPolicy Kill = new("SIGKILL", GraceMs: 0);

    public PeriodicTask Periodic => new("watching the disk space of clones", IdleInterval, WatchAsync);

    /// <summary>Returns the space on the disk of the homes that clones must leave free.</summary>
    public static long ReserveOf(AgentPaths paths) => ReserveOf(DisksOf(paths).First());

    /// <summary>Returns why the instance must not run now, or null if it may.</summary>
    public static string? FindObstacle(AgentContext context, InstanceId instance) =>
        GivingWay(context).Exists(item => item.Instance == instance.Parent) ? FindShortage(context) : null;

    private static long ReserveOf(DriveInfo disk) =>
        Math.Clamp(disk.TotalSize / ReserveDivisor, MinReserveBytes, MaxReserveBytes);

    private static IEnumerable<DriveInfo> DisksOf(AgentPaths paths) =>
        new[] { paths.Homes, paths.Data }.Where(Directory.Exists).Select(folder => new DriveInfo(folder));

    private static string? FindShortage(AgentContext context) =>
        DisksOf(context.Self.Paths).FirstOrDefault(disk => disk.AvailableFreeSpace < ReserveOf(disk)) is { } full
            ? $"namespaces and clones are stopped on {context.Self.Name}, because less than {Quantities.FormatApproximateSize(ReserveOf(full))} "
                + $"is free in {full.Name}. Free space there, or delete them"
            : null;

    /// <summary>In a restore drill, every instance is a clone, and there is no production to protect.</summary>
    private static List<Assignment> GivingWay(AgentContext context)
    {
        var state = context.Session.Store.Read().State;
        var local = state.Running.Assignments.On(context.Self.Node);
        return state.Cluster?.Restoration is { IsDrill: true }
            ? []
            : [.. local.Where(assignment => Precedences.Of(assignment.Spec) != Precedence.Production)];
    }

    private async Task WatchAsync(CancellationToken cancel)
    {
        while (GivingWay(context) is { Count: > 0 } instances)
        {
            if (FindShortage(context) is { } shortage)
            {
                await KillAsync(instances.ConvertAll(item => item.Instance), shortage, cancel);
                return;
            }

            // Namespaces run for months, so the short interval would keep an idle node busy.
            if (instances.TrueForAll(item => item.Spec.Cloned is null))
            {
                return;
            }

            await Task.Delay(CheckInterval, clock, cancel);
        }
    }

    private async Task KillAsync(List<InstanceId> instances, string shortage, CancellationToken cancel)
    {
        foreach (var run in await context.Driver.ListAsync(cancel))
        {
            if (run.End is null && instances.Contains(run.Instance.Parent))
            {
                await context.Driver.StopAsync(run.Instance, run.Run, Kill, cancel);
                context.Session.Context.Logger.LogWarning("Killed {Instance}: {Reason}.", run.Instance, shortage);
            }
        }
    }
}
