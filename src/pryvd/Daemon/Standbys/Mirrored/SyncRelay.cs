using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Commands;
using Pryvd.Guard.Native;
using Pryvd.Membership;
using Pryvd.Mirror.Control;
using Pryvd.Model.Components;
using Pryvd.Sessions;

namespace Pryvd.Agent.Mirroring;

/// <summary>Carries the cluster's record to one sender, and the sender's requests to the leader. It decides nothing.</summary>
/// <param name="patch">
/// No service runs while it is pending. The sender may then write alone, although the standby stays intact in the cluster's record.
/// </param>
internal sealed class SyncRelay(ClusterSession session, LeaderCalls leader, InstanceId instance, PendingPatch patch)
{
    private const int PollMs = 2_000;

    /// <summary>Counted in steps, so that a pause of this daemon is not blamed on the sender.</summary>
    private const int MaxSilentSeconds = 15;

    /// <summary>Writes are waiting, so a call to a leader that has died is soon repeated.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMilliseconds(700);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan HandoverInterval = TimeSpan.FromMilliseconds(20);

    private TimeSpan Now => session.Clock.GetElapsedTime(startingTimestamp: 0);

    private Assignment? Assignment =>
        session.Store.Read().State.Running.Assignments.Find(instance) is { } found && found.Node.Value == session.NodeId
            ? found
            : null;

    public static SenderRequest RequestFor(Assignment assignment)
    {
        var sync = assignment.History.Sync;
        var record = new SyncRecord(sync.Epoch, sync.Stream, sync.InSync)
        {
            IsIntact = sync.IntactStream != 0,
            IsGated = sync.IsGated,
        };
        return new SenderRequest(record, StandbyId.Format(assignment.History));
    }

    /// <summary>
    /// Returns the record that a new sender of a copy may assume until a leader has stored it, or null. No request can bring a
    /// copy into sync, so its writes need not wait for that.
    /// </summary>
    public static SyncRecord? FindProvisionalRecord(Assignment assignment, long stream) =>
        assignment.History.Sync is { IsMirrored: true, HasAllWrites: false } sync
        && Model.Components.Standbys.IsCopy(assignment.Spec)
        && stream != 0
        && stream != sync.Stream
            ? new SyncRecord(sync.Epoch, stream, InSync: false)
            : null;

    public static SetStandbySync CommandFor(InstanceId instance, string node, SyncRecord wanted)
    {
        var command = new SetStandbySync
        {
            Instance = $"{instance}",
            NodeId = node,
            Epoch = wanted.Epoch,
            Stream = wanted.Stream,
            InSync = wanted.InSync,
            Intact = wanted.IsIntact,
        };
        if (wanted.IsGated is { } isGated)
        {
            command.Gated = isGated;
        }

        return command;
    }

    /// <summary>Runs until the sender exits. A sender that hangs is killed, because every user of its mount hangs with it.</summary>
    public async Task RunAsync(ControlConnection sender, SyncMonitor monitor, StandbyHandover handover, CancellationToken cancel)
    {
        using var connection = sender;
        long stream = 0;
        try
        {
            while (true)
            {
                var assignment = Assignment;
                var request = assignment is null ? new SenderRequest() : handover.RequestFor(assignment, Now);
                if (request.Record is { IsIntact: true } record && patch.Exists)
                {
                    request = request with { Record = record with { IsIntact = false } };
                }

                var isHandover = assignment?.History.Sync.Next is not null;
                var provisional = assignment is null ? null : FindProvisionalRecord(assignment, stream);
                var waitMs = isHandover || provisional is not null ? 0 : PollMs;
                request = request with { Record = provisional ?? request.Record, WaitMs = waitMs };
                var status = await CallAsync(sender, request, cancel);
                stream = status.Stream;
                monitor.Note(instance, status);
                if (isHandover && await TryAdvanceAsync(handover, assignment!, status, cancel))
                {
                    continue;
                }

                if (
                    (status.Request ?? provisional) is { } wanted
                    && !await TryRecordAsync(
                        patch.Exists ? wanted with { IsIntact = !wanted.InSync } : wanted,
                        status.Error,
                        cancel
                    )
                )
                {
                    await Task.Delay(RetryDelay, TimeProvider.System, cancel);
                }
            }
        }
        catch (IOException ended)
        {
            session.Context.Logger.LogDebug("The mirror of {Instance} has ended: {Reason}", instance, ended.Message);
            monitor.Note(instance, status: null);
        }
    }

    /// <summary>Returns whether the cluster has accepted the record, and this node has applied it.</summary>
    public async Task<bool> TryRecordAsync(SyncRecord wanted, string cause, CancellationToken cancel)
    {
        var command = CommandFor(instance, session.NodeId, wanted);
        var fallsBehind =
            command is { InSync: false, Intact: false, Stream: not 0 } && Assignment?.History.Sync.HasAllWrites == true;
        if (!await TryProposeAsync(command, cancel))
        {
            return false;
        }

        if (fallsBehind)
        {
            session.Context.Logger.LogWarning(
                "{Instance} continues without its standby: {Reason}",
                instance,
                cause.Length > 0 ? cause : "the standby has not confirmed the latest writes"
            );
        }

        return true;
    }

    /// <returns>False if the sender has a request of its own, which then ends the handover.</returns>
    private async Task<bool> TryAdvanceAsync(
        StandbyHandover handover,
        Assignment assignment,
        SenderStatus status,
        CancellationToken cancel
    )
    {
        if (!handover.IsHolding && status.Request is not null)
        {
            return false;
        }

        var end = handover.Observe(session.Store.Read().State, assignment, status, Now);
        if (end is null || !await TryProposeAsync(end, cancel))
        {
            await Task.Delay(end is null ? HandoverInterval : RetryDelay, TimeProvider.System, cancel);
        }

        return true;
    }

    private async Task<bool> TryProposeAsync(SetStandbySync command, CancellationToken cancel)
    {
        if (!session.Context.Trust.IsVerified || StandbySyncCommand.FindConflict(session.Store.Read().State, command) is not null)
        {
            return false;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(RequestTimeout);
        try
        {
            await DataReports.RecordStandbySyncAsync(leader, session, command, timeout.Token);
            return true;
        }
        catch (Exception failure) when (failure is RpcException or OperationCanceledException)
        {
            cancel.ThrowIfCancellationRequested();
            return false;
        }
    }

    private async Task<SenderStatus> CallAsync(ControlConnection sender, SenderRequest request, CancellationToken cancel)
    {
        var reply = sender.CallAsync(request, cancel);
        for (var seconds = 0; !reply.IsCompleted && seconds < MaxSilentSeconds; seconds++)
        {
            await Task.WhenAny(reply, Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System, CancellationToken.None));
        }

        if (!reply.IsCompleted && sender.Pid is > 0 and var pid)
        {
            session.Context.Logger.LogWarning(
                "The mirror of {Instance} has not answered for {Seconds} s, and is killed.",
                instance,
                MaxSilentSeconds
            );
            _ = Sys.Kill(pid, PosixSignals.Kill);
        }

        return await reply;
    }
}
