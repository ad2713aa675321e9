using System.Globalization;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Serves the home of an instance to its standby node.</summary>
internal static class StandbyStream
{
    /// <summary>
    /// Minimum interval between writes of the last-used timestamp, which limits writes during concurrent standby refreshes.
    /// </summary>
    private const long LastUsedIntervalMs = 500;

    /// <summary>Prefix added to the standard transfer stream names for standby refreshes.</summary>
    public const string Prefix = "standby-";

    public static readonly IReadOnlyList<StreamKind> All =
    [
        Create(Prefix + HomeCopy.Module, (request, home) => home.Data(Rsync.Find(request.Context.Self.Name), isLive: true)),
        Create(Prefix + HomeCopy.Size, (_, home) => home.Size()),
        Create(Prefix + ContentCheck.Stream, (_, home) => home.Digests(GuardLauncher.OwnCommand)),
        Create(HomeSourceCommands.Entries, (request, home) =>
        {
            RecordUse(request);
            return home.AllEntries(isPaused: false);
        }),
        Create(HotFiles.Name, (_, home) => home.Blocks(GuardLauncher.OwnCommand)),
        new(HomeSourceCommands.PausedEntries, PauseAsync) { IsForJobs = false },
        LastRounds.Request,
    ];

    private static StreamKind Create(string name, Func<StreamRequest, HomeSourceCommands, BoundedCommand> buildCommand) =>
        new(name, (request, cancel) => Task.Run(() => buildCommand(request, HomeOf(request).Home), cancel)) { IsForJobs = false };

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
                $"The guard on node {request.Context.Self.Name} is older than the daemon and cannot pause {instance}. 'systemctl restart pryvd-guard' starts the new guard; running instances continue."
            );
        return home.AllEntries(isPaused: true) with { Release = () => ResumeAsync(request, pause) };
    }

    /// <summary>
    /// Writes the last-used timestamp to the data disk before a standby refresh completes. A standby with a later snapshot time
    /// than this timestamp is therefore newer than the disk.
    /// </summary>
    private static void RecordUse(StreamRequest request) =>
        request.Context.Session.Context.RecordHomesInUse(
            Math.Max(request.Context.Session.Time.NowMs, request.Opening.TimeMs),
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
            throw Errors.Conflict($"Node {self.Name} has not yet verified with a leader that its disk is not an older copy.");
        }

        var home = self.Paths.Home(instance);

        // Refuse the request if the local data is lost, because the refresh could overwrite the only standby that contains the
        // latest writes.
        return HomeFolders.FindDataError(assignment, home) is { } lost
            ? throw Errors.Conflict($"The data of {instance} is not on node {self.Name}: {lost}")
            : (instance, new HomeSourceCommands(home, $"{self.Paths.Data}/rsync-home.conf"));
    }
}
