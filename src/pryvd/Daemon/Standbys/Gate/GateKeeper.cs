using System.Collections.Concurrent;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Mirror.Control;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Sessions;

namespace Pryvd.Agent.Mirroring;

/// <summary>
/// Tells each sender on this node which containers its project has, and lets the daemon wait at the project's gate. A sender is
/// told of a start before it happens. Any other order may be late, because it only lets calls return earlier.
/// </summary>
internal sealed class GateKeeper(ClusterSession session, AgentPaths paths, IDriver driver)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<InstanceId, Entry> _entries = new();

    public PeriodicTask Periodic => new("keeping the gates of mirrors", Interval, UpdateAllAsync);

    private ClusterState State => session.Store.Read().State;

    /// <summary>Whether the instance's calls may return before the standby has their changes.</summary>
    public bool HasGate(InstanceId instance) =>
        Find(instance) is { } assignment
        && (
            IsWanted(assignment) || assignment.History.Sync.IsGated || _entries.GetValueOrDefault(instance)?.HasContainers == true
        );

    /// <summary>Makes every change wait until the new process is behind the gate, and starts it once the standby has the earlier ones.</summary>
    /// <exception cref="DriverException">The process was not started.</exception>
    public async Task<DriverInstance> StartAsync(StartRequest request, CancellationToken cancel)
    {
        var instance = request.Instance.Parent;
        if (
            Find(instance) is not { } assignment
            || !(assignment.History.Sync.IsMirrored || Standbys.WantsMirror(assignment.Spec))
        )
        {
            return await driver.StartAsync(request, cancel);
        }

        var (entry, run) = (_entries.GetOrAdd(instance, _ => new Entry()), (request.Instance, request.Run));
        var isCovered = request.Container is { Network: not null } container && Gates.FindWayOut(container.Settings) is null;
        var isJob = request.Container is { Part: { } part, Network.Mode: "" } && RunOnce.AppliesTo(part.Spec);
        entry.Starts[run] = new Start(isCovered, isJob, IsListed: false);
        try
        {
            await PrepareStartAsync(instance, entry, cancel);
            return await driver.StartAsync(request, cancel);
        }
        finally
        {
            entry.Starts[run] = new Start(isCovered, isJob, IsListed: true);
            Update(instance, cancel);
        }
    }

    /// <summary>Returns when a packet that the project sends now would leave.</summary>
    /// <exception cref="IOException">The instance has left this node.</exception>
    public async Task PassAsync(InstanceId instance, CancellationToken cancel)
    {
        // A sender that has died may have let calls return, so its successor decides.
        while (await TryCallAsync(instance, new SenderRequest(PassesGate: true), cancel) is null)
        {
            var assignment = Find(instance) ?? throw new IOException($"{instance} has left node {session.NodeName}");
            if (!assignment.History.Sync.HasAllWrites)
            {
                return;
            }

            await Task.Delay(RetryDelay, session.Clock, cancel);
        }
    }

    /// <summary>Like <see cref="PassAsync"/>, but returns at once for an instance on this node that has no gate.</summary>
    public Task PassIfGatedAsync(InstanceId instance, CancellationToken cancel) =>
        HasGate(instance) || Find(instance) is null ? PassAsync(instance, cancel) : Task.CompletedTask;

    /// <summary>Whether a packet of the project has waited unusually long since the given time.</summary>
    public async Task<bool> HasHeldSinceAsync(InstanceId instance, long bootMs, CancellationToken cancel) =>
        HasGate(instance) && (await TryCallAsync(instance, new SenderRequest(), cancel))?.Waits?.LongHoldBootMs >= bootMs;

    /// <summary>A job that is being stopped no longer waits for its last packets.</summary>
    public void OnStopping(InstanceId process, long run)
    {
        if (_entries.TryGetValue(process.Parent, out var entry) && entry.Stops.GetValueOrDefault(process, -1) != run)
        {
            entry.Stops[process] = run;
            Update(process.Parent, CancellationToken.None);
        }
    }

    /// <summary>Sends the next order in the background. Call this when a process of the instance has started or ended.</summary>
    public void Update(InstanceId instance, CancellationToken cancel)
    {
        if (_entries.TryGetValue(instance, out var entry) && Interlocked.Exchange(ref entry.IsUpdateQueued, true) is false)
        {
            _ = Task.Run(() => TryOrderAsync(instance, entry, cancel), cancel);
        }
    }

    private Assignment? Find(InstanceId instance) =>
        State.Running.Assignments.Find(instance) is { } found && found.Node.Value == session.NodeId ? found : null;

    private bool IsWanted(Assignment assignment) =>
        Standbys.WantsMirror(assignment.Spec) && Gates.FindObstacle(assignment.Spec) is null;

    private async Task PrepareStartAsync(InstanceId instance, Entry entry, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(StartTimeout);
        try
        {
            // The order may end the gate, but not the waits that the gate has taken over.
            var hadGate = HasGate(instance);
            if (await OrderAsync(instance, entry, timeout.Token) && hadGate)
            {
                await PassAsync(instance, timeout.Token);
            }
        }
        catch (IOException failure)
        {
            throw new DriverException($"The mirror of {instance} could not be told of the start: {failure.Message}", failure);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new DriverException($"Neither the standby of {instance} nor a leader has confirmed its last writes.");
        }
    }

    private Task UpdateAllAsync(CancellationToken cancel)
    {
        var mirrored = State.Running.Assignments.On(new NodeId(session.NodeId)).Where(item => item.History.Sync.IsMirrored);
        foreach (var assignment in mirrored)
        {
            var entry = _entries.GetOrAdd(assignment.Instance, _ => new Entry());
            if (entry.OrderedFor != BasisOf(assignment) || (entry.HasContainers && entry.NextRepeat.IsExpired))
            {
                Update(assignment.Instance, cancel);
            }
        }

        foreach (var unused in _entries.Where(item => Find(item.Key) is null && !Directory.Exists(paths.MirrorSender(item.Key))))
        {
            _entries.TryRemove(unused);
        }

        return Task.CompletedTask;
    }

    private Basis BasisOf(Assignment assignment) =>
        new(assignment.History.Sync.Stream, assignment.SpecVersion, IsWanted(assignment));

    private async Task TryOrderAsync(InstanceId instance, Entry entry, CancellationToken cancel)
    {
        try
        {
            await OrderAsync(instance, entry, cancel);
        }
        catch (Exception failure) when (failure is IOException or DriverException or OperationCanceledException)
        {
            // The periodic task repeats the order.
        }
    }

    /// <summary>The lock keeps an order from overtaking one that knows of a later start.</summary>
    /// <returns>False if no sender runs.</returns>
    private async Task<bool> OrderAsync(InstanceId instance, Entry entry, CancellationToken cancel)
    {
        await entry.Ordering.WaitAsync(cancel);
        try
        {
            (entry.IsUpdateQueued, entry.OrderedFor) = (false, null);
            using var sender = Connect(instance);
            if (sender is null)
            {
                return false;
            }

            // A start that counts as listed must be in the list, so the starts are read first.
            var (assignment, starts) = (Find(instance), new Dictionary<(InstanceId, long), Start>(entry.Starts));
            var basis = assignment is null ? null : BasisOf(assignment);
            var runs = (await driver.ListAsync(cancel))
                .Where(run => run.Instance.Parent == instance && run is { End: null, HasProcessExited: false })
                .ToList();
            var isWanted = basis is { IsWanted: true };
            var order = new GateOrder(
                isWanted,
                starts.Values.Any(start => !start.IsListed) || runs.Exists(run => run.IsStarting),
                [.. runs.Where(run => !run.IsStarting).Select(Describe)]
            );
            var status = await sender.CallAsync(new SenderRequest(Gate: order), cancel);
            foreach (
                var ended in starts.Where(start =>
                    start.Value.IsListed && !runs.Exists(run => (run.Instance, run.Run) == start.Key)
                )
            )
            {
                entry.Starts.TryRemove(ended);
            }

            entry.HasContainers = order.Containers.Count > 0 && (isWanted || entry.HasContainers);
            entry.NextRepeat = Deadline.In(RepeatInterval);
            entry.OrderedFor = order.IsStarting || basis is null ? null : basis with { Stream = status.Stream };
            return true;

            GatedContainer Describe(DriverInstance run) =>
                new(
                    run.Pid,
                    IsCovered(run),
                    run.LeaseCell,
                    IsJob: starts.GetValueOrDefault((run.Instance, run.Run)) is { IsJob: true },
                    IsStopping: entry.Stops.GetValueOrDefault(run.Instance, -1) == run.Run
                );

            // What an earlier daemon has started counts as covered only if it has the present settings.
            bool IsCovered(DriverInstance run) =>
                isWanted
                && (
                    starts.GetValueOrDefault((run.Instance, run.Run))?.IsCovered
                    ?? PartAssignments
                        .For(assignment!)
                        .Any(part => (part.Instance, part.RunVersion) == (run.Instance, run.SpecVersion))
                );
        }
        finally
        {
            entry.Ordering.Release();
        }
    }

    private ControlConnection? Connect(InstanceId instance) =>
        ControlConnection.TryOpen(MirrorMount.SocketIn(paths.MirrorSender(instance)));

    private async Task<SenderStatus?> TryCallAsync(InstanceId instance, SenderRequest request, CancellationToken cancel)
    {
        try
        {
            using var sender = Connect(instance);
            return sender is null ? null : await sender.CallAsync(request, cancel);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <param name="IsListed">Whether the guard lists the process by now, unless it has ended.</param>
    private sealed record Start(bool IsCovered, bool IsJob, bool IsListed);

    /// <summary>What an order depends on, besides the processes.</summary>
    private sealed record Basis(long Stream, long SpecVersion, bool IsWanted);

    private sealed class Entry
    {
        public bool IsUpdateQueued;

        public SemaphoreSlim Ordering { get; } = new(1);

        public ConcurrentDictionary<(InstanceId Instance, long Run), Start> Starts { get; } = new();

        /// <summary>The last run of each process that was asked to stop.</summary>
        public ConcurrentDictionary<InstanceId, long> Stops { get; } = new();

        /// <summary>Null while the sender needs another order.</summary>
        public Basis? OrderedFor { get; set; }

        public Deadline NextRepeat { get; set; }

        /// <summary>Whether any container may be behind the gate.</summary>
        public bool HasContainers { get; set; }
    }
}
