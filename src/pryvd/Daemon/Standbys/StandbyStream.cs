using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Mirror.Control;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Networking;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Sends an instance's data folder to the node that stores its standby.</summary>
internal static class StandbyStream
{
    /// <summary>
    /// Minimum interval between writes of the timestamp that records when the data disk was last in use. This limits disk writes
    /// during concurrent standby refreshes.
    /// </summary>
    private const long LastUsedIntervalMs = 500;

    /// <summary>Prefix for the names of the streams that sync a standby copy.</summary>
    public const string Prefix = "standby-";

    /// <summary>Name of the stream that sends a snapshot.</summary>
    public const string Snapshot = Prefix + "snapshot";

    /// <summary>Name of the stream that scrubs a slice of the home.</summary>
    public const string Scrub = Prefix + "scrub";

    public static readonly IReadOnlyList<StreamKind> All = [Create(Snapshot, SendSnapshot), Create(Scrub, ScrubHome)];

    private static StreamKind Create(string name, Func<StreamRequest, BoundedCommand> buildCommand) =>
        new(name, (request, cancel) => Task.Run(() => buildCommand(request), cancel)) { IsForJobs = false };

    public static async Task<DataReply> AwaitChangeAsync(StreamRequest request, CancellationToken cancel)
    {
        var (instance, home) = HomeOf(request);
        var openedAt = request.Context.Session.Clock.GetTimestamp();
        var isUnchanged = await ChangeWatch.StaysUnchangedAsync(
            home,
            SourceStates.Create(request.Context.Self.Paths, instance),
            cancel
        );
        if (isUnchanged)
        {
            _ = HomeOf(request with { State = request.Context.Session.Store.Read().State });
            RecordUse(request, (long)request.Context.Session.Clock.GetElapsedTime(openedAt).TotalMilliseconds);
        }

        return new DataReply { HasChanged = !isUnchanged };
    }

    public static async Task<DataReply> SetMirrorTargetAsync(
        StreamRequest request,
        MirrorTarget offered,
        CancellationToken cancel
    )
    {
        var (instance, _) = HomeOf(request);
        var host = request.State.InstanceHostOf(request.State.Nodes.Find(request.Caller)!);
        var maxRoundTripMs = request.State.Running.Components[instance.Component].Spec switch
        {
            // A copy counts as distant at any round trip. The running spec decides, because it has or lacks the lease.
            _ when Standbys.IsCopy(request.State.Running.Assignments.Find(instance)!.Spec) => -1,
            { StandbyMaxLossMs: > 0 } => Model.SettingRule.StandbyMaxRoundTrip.Read(request.State.Vars),
            _ => int.MaxValue,
        };
        var mayBeAhead = request.Context.Senders.Crashes.OnIntroduced(instance, offered);
        var target = new StandbyTarget(offered.StandbyId, host, offered.Port, offered.Key, maxRoundTripMs, mayBeAhead);
        await request.Context.Senders.SetTargetAsync(instance, target, cancel);
        RecordUse(request, sinceOpeningMs: 0);
        return new DataReply();
    }

    private static BoundedCommand ScrubHome(StreamRequest request)
    {
        var (instance, home) = HomeOf(request);
        var state = SourceStates.Create(request.Context.Self.Paths, instance);
        return long.TryParse(request.Opening.Since, NumberStyles.None, CultureInfo.InvariantCulture, out var from)
            ? SyncedScrub
                .ProcessFor(request.State, instance)
                .ScrubHome(home, state, from, StandbyScrubber.BytesPerSecond(request.State))
            : throw Errors.Invalid("A scrub needs a position to start from.");
    }

    private static BoundedCommand SendSnapshot(StreamRequest request)
    {
        var (instance, _) = HomeOf(request);
        var openedAt = request.Context.Session.Clock.GetTimestamp();
        var pauseLimit = StandbySchedule.MaxHold(request.State, isRunning: true);
        return SnapshotProcess.Own.Send(request.Context.Self.Paths, instance, pauseLimit) with { Release = ConfirmAsync };

        // Called after the transfer. Checks that the instance has not left this node or lost its data in the meantime.
        Task<(int ExitCode, string LastWords)> ConfirmAsync()
        {
            _ = HomeOf(request with { State = request.Context.Session.Store.Read().State });
            RecordUse(request, (long)request.Context.Session.Clock.GetElapsedTime(openedAt).TotalMilliseconds);
            return Task.FromResult((0, ""));
        }
    }

    /// <summary>
    /// Writes a "last used" timestamp to the data disk before a standby sync completes. If a standby copy is later newer than
    /// this timestamp, the disk must have been reverted to older data.
    /// </summary>
    private static void RecordUse(StreamRequest request, long sinceOpeningMs) =>
        request.Context.Session.Context.RecordHomesInUse(
            Math.Max(request.Context.Session.Time.NowMs, request.Opening.TimeMs + sinceOpeningMs),
            LastUsedIntervalMs
        );

    public static (InstanceId Instance, string Home) HomeOf(StreamRequest request)
    {
        var self = request.Context.Self;
        if (
            !InstanceId.TryParse(request.Opening.Replica, out var instance)
            || request.State.Running.Assignments.Find(instance) is not { } recorded
            || Standbys.SeenBy(recorded, request.Caller) is not { } assignment
            || assignment.Node != self.Node
            || assignment.Standby != request.Caller
        )
        {
            throw Errors.Conflict($"Node {request.Caller} is not the standby node of the requested project on node {self.Name}.");
        }

        if (!CopyPolicy.MayOverwriteStandby(assignment, request.Caller, request.Context.Session.Context.Trust.IsVerified))
        {
            throw Errors.Conflict(
                $"Node {self.Name} has not yet verified with a leader that its disk was not restored from an old image."
            );
        }

        var home = self.Paths.Home(instance);
        if (new PendingPatch(home).Exists)
        {
            throw Errors.Conflict($"The data of {instance} is being restored.");
        }

        // Refuse if this node has lost the instance's data. Syncing would overwrite the standby copy, which may be the only copy
        // of the latest writes. The folder is also missing for a moment after a failover, so only the instance's status gives advice.
        return HomeFolders.FindDataError(assignment, home) is not null
            ? throw Errors.Conflict($"The data is not in its folder on node {self.Name}.")
            : (instance, home);
    }
}
