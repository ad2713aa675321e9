using System.Diagnostics;
using System.Globalization;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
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

    /// <summary>
    /// Name of the stream that sends a snapshot. Most other standby streams exist only for nodes that run version 0.4.
    /// </summary>
    public const string Snapshot = Prefix + "snapshot";

    public static readonly IReadOnlyList<StreamKind> All =
    [
        new(Snapshot, (request, cancel) => Task.Run(() => SendSnapshot(request), cancel)) { IsForJobs = false },
        Create(Prefix + HomeCopy.Module, (request, home) => home.Data(Rsync.Find(request.Context.Self.Name), isLive: true)),
        Create(Prefix + HomeCopy.Size, (_, home) => home.Size()),
        Create(Prefix + ContentCheck.Stream, (_, home) => home.Digests(OwnProgram.Command)),
        Create(HomeSourceCommands.Entries, (request, home) =>
        {
            RecordUse(request);
            return home.AllEntries(isPaused: false);
        }),
        Create(HotFiles.Name, (_, home) => home.Blocks(OwnProgram.Command)),
        new(HomeSourceCommands.PausedEntries, PauseAsync) { IsForJobs = false },
        LastRounds.Request,
    ];

    private static StreamKind Create(string name, Func<StreamRequest, HomeSourceCommands, BoundedCommand> buildCommand) =>
        new(name, (request, cancel) => Task.Run(() => buildCommand(request, HomeOf(request).Home), cancel)) { IsForJobs = false };

    private static BoundedCommand SendSnapshot(StreamRequest request)
    {
        var (instance, _) = HomeOf(request);
        var openedAt = Stopwatch.GetTimestamp();
        var pauseLimit = StandbySchedule.MaxHold(request.State, isRunning: true);
        return SnapshotProcess.Own.Send(request.Context.Self.Paths, instance, pauseLimit) with { Release = ConfirmAsync };

        // Called after the transfer. Checks that the instance has not left this node or lost its data in the meantime.
        Task<(int ExitCode, string LastWords)> ConfirmAsync()
        {
            _ = HomeOf(request with { State = request.Context.Session.Store.Read().State });
            RecordUse(request, (long)Stopwatch.GetElapsedTime(openedAt).TotalMilliseconds);
            return Task.FromResult((0, ""));
        }
    }

    /// <summary>
    /// Pauses the instance. It resumes when the stream closes, when this daemon exits, or at the latest when the pause limit is
    /// reached.
    /// </summary>
    private static async Task<BoundedCommand> PauseAsync(StreamRequest request, CancellationToken cancel)
    {
        var (instance, home) = HomeOf(request);
        var runs = await request.Context.Driver.ListAsync(cancel);
        var isRunning = runs.Any(run => run.Instance.Parent == instance && run.End is null);
        var pause = await request.Context.Driver.FreezeAsync(instance, StandbySchedule.MaxHold(request.State, isRunning), cancel)
            ?? throw Errors.Conflict(
                $"The guard process on node {request.Context.Self.Name} is older than the daemon and cannot pause "
                    + $"{instance}. 'systemctl restart pryvd-guard' starts the new guard; running instances continue."
            );
        return home.AllEntries(isPaused: true) with { Release = () => ResumeAsync(request, pause) };
    }

    /// <summary>
    /// Writes a "last used" timestamp to the data disk before a standby sync completes. If a standby copy is later newer than
    /// this timestamp, the disk must have been reverted to older data.
    /// </summary>
    private static void RecordUse(StreamRequest request, long sinceOpeningMs = 0) =>
        request.Context.Session.Context.RecordHomesInUse(
            Math.Max(request.Context.Session.Time.NowMs, request.Opening.TimeMs + sinceOpeningMs),
            LastUsedIntervalMs
        );

    private static async Task<(int ExitCode, string LastWords)> ResumeAsync(StreamRequest request, FrozenInstance pause)
    {
        var time = await pause.ThawAsync();
        RecordUse(request);
        return time.Error is { } broken
            ? (1, broken)
            : (0, ((int)time.Time.TotalMilliseconds).ToString(CultureInfo.InvariantCulture));
    }

    private static (InstanceId Instance, HomeSourceCommands Home) HomeOf(StreamRequest request)
    {
        var self = request.Context.Self;
        if (
            !InstanceId.TryParse(request.Opening.Replica, out var instance)
            || request.State.Running.Assignments.Find(instance) is not { } assignment
            || assignment.Node != self.Node
            || assignment.Standby != request.Caller
        )
        {
            throw Errors.Conflict(
                $"Node {request.Caller} is not the standby node of the requested instance on node {self.Name}."
            );
        }

        if (!CopyPolicy.MayOverwriteStandby(assignment, request.Caller, request.Context.Session.Context.Trust.IsVerified))
        {
            throw Errors.Conflict(
                $"Node {self.Name} has not yet verified with a leader that its disk was not restored from an old image."
            );
        }

        var home = self.Paths.Home(instance);

        // Refuse if this node has lost the instance's data. Syncing would overwrite the standby copy, which may be the only copy
        // of the latest writes.
        return HomeFolders.FindDataError(assignment, home) is { } lost
            ? throw Errors.Conflict($"The data of {instance} is not on node {self.Name}: {lost}")
            : (instance, new HomeSourceCommands(home, $"{self.Paths.Data}/rsync-home.conf"));
    }
}
