using System.Collections.Concurrent;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;

namespace Pryvd.Agent.Upgrades;

/// <summary>
/// The starts of one instance's services at risk, since the last version that succeeded. Finds out whether they have touched data.
/// Anything that cannot be ruled out counts as touched.
/// </summary>
internal sealed class TrialTrace(long provenVersion, ConnectionLog connections)
{
    /// <summary>The two clocks are not read at the same moment.</summary>
    private const int MaxClockErrorMs = 50;

    private readonly ConcurrentDictionary<(string Service, long Version), TrialStart> _starts = new();

    public long ProvenVersion => provenVersion;

    public TrialNetwork Network { get; } = new(connections);

    /// <summary>Null until the node begins to take the restore point.</summary>
    public TrialSpeech? Speech { get; set; }

    /// <summary>Whether a later version may have written, so that a copy of the data is no restore point any more.</summary>
    public bool HasStartedNewVersion { get; set; }

    /// <summary>Must be called before the process starts.</summary>
    public void Record(TrialStart start, long version) =>
        _starts.AddOrUpdate((start.Service, version), start, (_, first) =>
            first with
            {
                Untraceable = first.Untraceable ?? start.Untraceable,
            }
        );

    /// <summary>Returns how data was touched, or why that is unknown. Returns null if none was.</summary>
    /// <param name="areStopped">Whether no service at risk runs or starts. Before that, a container may still lack its address.</param>
    public async Task<string?> FindUseAsync(MountScan scan, bool areStopped, TimeProvider clock, CancellationToken cancel)
    {
        var starts = _starts.Values.OrderBy(start => start.BootMs).ToList();
        if (starts.Find(start => start.Untraceable is not null) is { } untraceable)
        {
            return $"{untraceable.Service} may have changed data through {untraceable.Untraceable}";
        }

        var finding = await Network.FindConnectionAsync(areStopped, cancel);
        var (nowBootMs, now) = (BootClock.NowMs(), clock.GetUtcNow());
        foreach (var start in starts)
        {
            // If the clock was set back in between, later changes have earlier times than the start.
            var byBootClock = now.AddMilliseconds(start.BootMs - nowBootMs + MaxClockErrorMs);
            foreach (var mount in start.Mounts)
            {
                finding ??= await FindInMountAsync(
                    scan,
                    start.Service,
                    mount,
                    byBootClock < start.Time ? byBootClock : start.Time
                );
            }
        }

        return finding;
    }

    private static async Task<string?> FindInMountAsync(
        MountScan scan,
        string service,
        ContainerMount mount,
        DateTimeOffset since
    )
    {
        var hasChange = mount.IsReadOnly ? false : await scan.HasChangeAsync(mount.Source, since);
        return (hasChange, hasChange == false ? await scan.HasSocketAsync(mount.Source) : null) switch
        {
            (true, _) => $"{mount.Target} of {service} has changed since its start",
            (_, true) => $"{service} may have changed data through a socket in {mount.Target}",
            (_, null) => $"{mount.Target} of {service} could not be searched for changes in time",
            _ => null,
        };
    }
}
