using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>
/// The runs of one machine. They outlive the daemon, and a leased run is killed when its lease expires on the machine's clock.
/// </summary>
internal sealed class SimGuard
{
    private readonly Dictionary<(InstanceId Instance, long Run), DriverInstance> _runs = [];

    private readonly HashSet<(InstanceId Instance, long Run)> _primaries = [];

    /// <summary>Incremented on each start, and when a run becomes a primary.</summary>
    public int Starts { get; private set; }

    /// <summary>Incremented whenever a lease begins or its end changes.</summary>
    public int LeaseChanges { get; private set; }

    public IReadOnlyList<DriverInstance> All => [.. _runs.Values];

    public IEnumerable<DriverInstance> Alive => _runs.Values.Where(run => run.End is null);

    /// <summary>The runs that accept writes as the primary of their instance.</summary>
    public IEnumerable<InstanceId> Primaries =>
        Alive.Where(run => _primaries.Contains((run.Instance, run.Run))).Select(run => run.Instance);

    /// <summary>Makes a run the primary.</summary>
    public void Promote(InstanceId instance, long run)
    {
        Starts++;
        _primaries.Add((instance, run));
    }

    public DriverInstance Start(StartRequest request, long bootMs)
    {
        Starts++;
        LeaseChanges++;
        SimulationException.Require(
            Alive.All(other => other.Instance != request.Instance || other.Run == request.Run || IsInOtherSlot(other, request)),
            $"a second run of {request.Instance} is asked for while one lives"
        );
        if (request.Environment.GetValueOrDefault(InstanceVariables.Role) == InstanceRole.Primary.Word())
        {
            _primaries.Add((request.Instance, request.Run));
        }

        var run = new DriverInstance(
            request.Instance,
            request.Generation,
            request.Run,
            request.SpecVersion,
            request.Restart,
            1,
            bootMs,
            request.LeaseEndBootMs,
            null
        )
        {
            Slot = request.Container is { Slot: ContainerSlot.None } ? ContainerSlot.Regular : request.Container?.Slot ?? default,
        };
        return _runs.TryAdd((request.Instance, request.Run), run) ? run : _runs[(request.Instance, request.Run)];
    }

    public void SetLease(InstanceId instance, long run, long endBootMs)
    {
        if (_runs.TryGetValue((instance, run), out var known) && known.End is null && known.LeaseEndBootMs is { } end)
        {
            _runs[(instance, run)] = known with { LeaseEndBootMs = Math.Max(end, endBootMs) };
            LeaseChanges++;
        }
    }

    public void ExtendLeases(long bootMs, long endBootMs) =>
        Alive.Where(run => run.LeaseEndBootMs > bootMs).ToList().ForEach(run => SetLease(run.Instance, run.Run, endBootMs));

    public void ShortenLease(InstanceId instance, long run, long endBootMs)
    {
        if (_runs.TryGetValue((instance, run), out var known) && known.End is null)
        {
            _runs[(instance, run)] = known with { LeaseEndBootMs = endBootMs };
            LeaseChanges++;
        }
    }

    public void Forget(InstanceId instance, long run) => _runs.Remove((instance, run));

    public DriverInstance? End(InstanceId instance, long run, RunEndCause cause, long bootMs)
    {
        if (!_runs.TryGetValue((instance, run), out var known) || known.End is not null)
        {
            return null;
        }

        return _runs[(instance, run)] = known with { End = new RunEnd(cause, null, 9, bootMs) };
    }

    /// <summary>Ends all runs, as a power cut does.</summary>
    public void Clear() => _runs.Clear();

    public IReadOnlyList<DriverInstance> Fence(long bootMs)
    {
        foreach (var run in _runs.Values)
        {
            if (run.End is null && run.LeaseEndBootMs <= bootMs)
            {
                return
                [
                    .. Alive
                        .Where(due => due.LeaseEndBootMs <= bootMs)
                        .ToList()
                        .Select(due => End(due.Instance, due.Run, RunEndCause.Fenced, bootMs)!),
                ];
            }
        }

        return [];
    }

    private static bool IsInOtherSlot(DriverInstance run, StartRequest request) =>
        request.Container is { Slot: not ContainerSlot.None } container && container.Slot != run.Slot;
}
