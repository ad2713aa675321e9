using System.Net;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Mirror;
using Pryvd.Mirror.Control;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Sessions;

namespace Pryvd.Agent.Mirroring;

/// <summary>
/// The daemon's access to this node's receiver, which it starts when needed. Failures are <see cref="IOException"/>s and
/// <see cref="DriverException"/>s.
/// </summary>
internal sealed class MirrorReceiver(ClusterSession session, AgentPaths paths, IDriver driver)
{
    private static readonly TimeSpan WatchdogInterval = TimeSpan.FromSeconds(5);

    private readonly MirrorLauncher _launcher = new(paths, driver);
    private readonly SemaphoreSlim _starting = new(1);

    /// <summary>Keeps a standby from being opened again while it is promoted.</summary>
    private readonly UserLocks _locks = new();

    private (int Pid, long? StartTicks) _process;
    private bool _wasStopped;

    public SpaceMonitor Space { get; } = new(session, paths, driver);

    /// <summary>A frozen receiver would leave all standbys behind, and block their promotion. The next call starts a new one.</summary>
    public PeriodicTask Watchdog => new("supervising the mirror's receiver", WatchdogInterval, _ =>
        {
            var (pid, started) = _process;
            var isStopped = started is not null && ProcessTable.Find(pid)?.StartTicks == started && ProcessTable.IsStopped(pid);
            if (isStopped && _wasStopped && Sys.Kill(pid, PosixSignals.Kill) == 0)
            {
                session.Context.Logger.LogWarning("The mirror's receiver was frozen, and has been killed.");
            }

            _wasStopped = isStopped;
            return Task.CompletedTask;
        });

    /// <summary>The address of the private network if that is on, so that no further port must be open.</summary>
    private string ListenAddress
    {
        get
        {
            var state = session.Store.Read().State;
            var host = state.Nodes.Find(new NodeId(session.NodeId)) is { } self ? state.InstanceHostOf(self) : "";
            return $"{new IPEndPoint(IPAddress.TryParse(host, out var address) ? address : IPAddress.IPv6Any, Standbys.MirrorPort)}";
        }
    }

    /// <summary>Lets the standby accept its sender, and returns its status.</summary>
    public async Task<ReceiverReply> OpenAsync(
        InstanceId instance,
        CancellationToken cancel,
        KeptPoints? kept = null,
        ScrubRequest? scrub = null,
        long? completeAtMs = null,
        long awaitedMs = 0
    )
    {
        using var gate = await _locks.EnterAsync(instance, "", cancel);
        var folder = RequireUnpromoted(instance);
        if (
            session.Store.Read().State.Running.Assignments.Find(instance) is not { } recorded
            || Standbys.SeenBy(recorded, new NodeId(session.NodeId)) is not { } assignment
            || assignment.Standby?.Value != session.NodeId
        )
        {
            throw new IOException("the standby has moved to another node");
        }

        using var receiver = await ConnectAsync(cancel);
        var clockOffsetMs = session.Time.NowMs - Environment.TickCount64;
        var request = new ReceiverRequest(
            ReceiverAction.Open,
            folder.Mirrored,
            StandbyId.Format(assignment.History),
            clockOffsetMs,
            kept,
            scrub
        )
        {
            ChangeLog = MirrorChangeLog.PathFor(paths.Home(instance)),
            CompleteAtMs = completeAtMs,
            AwaitedMs = awaitedMs,
            HasGrown = Space.HasGrown(instance),
        };
        var reply = await receiver.CallAsync(request, cancel);
        if (reply.Listen != ListenAddress)
        {
            await receiver.CallAsync(new ReceiverRequest(ReceiverAction.Exit), cancel);
            throw new IOException("the receiver restarts, because the node's address has changed");
        }

        return reply;
    }

    /// <summary>Keeps the standby's tree still, while the receiver continues to confirm flushes.</summary>
    public async Task<StandbyHold> HoldAsync(InstanceId instance, CancellationToken cancel)
    {
        var tree = RequireUnpromoted(instance).Mirrored;
        var receiver = await ConnectAsync(cancel);
        try
        {
            var status = (await receiver.CallAsync(new ReceiverRequest(ReceiverAction.Hold, tree), cancel)).Status!;
            return status.IsComplete
                ? new StandbyHold(receiver, tree, status)
                : throw new IOException("the standby is incomplete");
        }
        catch
        {
            receiver.Dispose();
            throw;
        }
    }

    /// <summary>Opens a view of a point, or for point 0 of the standby's present state.</summary>
    public async Task<OpenCopy> ViewAsync(InstanceId instance, long point, string? marker, CancellationToken cancel)
    {
        var request = FormerMirror.For(paths.Home(instance)).Find(one => one.Points.Contains(point)) is { } former
            ? new ReceiverRequest(ReceiverAction.UseFormer, former.Tree, Point: point, Marker: marker, Data: former.Data)
            : new ReceiverRequest(ReceiverAction.View, RequireUnpromoted(instance).Mirrored, Point: point, Marker: marker);
        return await StandbyView.OpenAsync(await ConnectAsync(cancel), request, cancel);
    }

    /// <summary>Disconnects the sender for good, applies the journal, and reserves the newest copy for a failover.</summary>
    public async Task<(CompleteCopy Copy, ReceiverReply Reply)> PromoteAsync(
        InstanceId instance,
        long job,
        CancellationToken cancel
    )
    {
        using var gate = await _locks.EnterAsync(instance, "", cancel);
        using var receiver = await ConnectAsync(cancel);
        var folder = new StandbyFolder(paths.Standby(instance));
        var request = new ReceiverRequest(ReceiverAction.Promote, folder.Mirrored)
        {
            ChangeLog = MirrorChangeLog.PathFor(paths.Home(instance)),
        };
        var reply = await receiver.CallAsync(request, cancel);
        var status = reply.Status!;
        var sync = session.Store.Read().State.Running.Assignments.Find(instance)?.History.Sync;
        Record(folder, status, isInSync: sync?.IsCompleteWith(status.Stream) == true, confirmedMs: 0);
        return (folder.Take(job), reply);
    }

    /// <summary>Sends a request that needs no hold.</summary>
    public async Task CallAsync(ReceiverRequest request, CancellationToken cancel)
    {
        using var receiver = await ConnectAsync(cancel);
        await receiver.CallAsync(request, cancel);
    }

    /// <summary>Stores the status of the mirrored tree, unless a sync has made a newer copy.</summary>
    public static void Record(StandbyFolder folder, StandbyStatus status, bool isInSync, long confirmedMs)
    {
        var previous = folder.Complete;
        if (!status.IsComplete)
        {
            folder.MarkMirroredIncomplete();
        }
        else if (
            StandbyId.Parse(status.StandbyId) is var (lineage, term)
            && (previous is null or { IsMirrored: true } || isInSync || status.TimeMs >= previous.MomentMs)
        )
        {
            folder.MarkComplete(
                new CompleteCopy(StandbyFolder.MirroredName, Math.Max(1, status.TimeMs), HeldMs: 0)
                {
                    Lineage = lineage,
                    Term = term,
                    ConfirmedMs = Math.Max(confirmedMs, previous?.ConfirmedMs ?? 0),
                }
            );
        }
    }

    private StandbyFolder RequireUnpromoted(InstanceId instance)
    {
        var folder = new StandbyFolder(paths.Standby(instance));
        return folder.Complete is { Job: > 0 and var job }
            ? throw new IOException($"job {job} is failing over to the standby")
            : folder;
    }

    private async Task<ControlConnection> ConnectAsync(CancellationToken cancel)
    {
        await _starting.WaitAsync(cancel);
        try
        {
            if (_process == default)
            {
                await MirrorLauncher.EndOutdatedReceiverAsync(paths.MirrorReceiver, cancel);
            }

            var receiver = ControlConnection.TryOpen(MirrorMount.SocketIn(paths.MirrorReceiver))
                ?? await _launcher.StartAsync(paths.MirrorReceiver, MirrorProgram.Receive, ListenAddress, cancel);
            _process = (receiver.Pid, ProcessTable.Find(receiver.Pid)?.StartTicks);
            return receiver;
        }
        finally
        {
            _starting.Release();
        }
    }
}
