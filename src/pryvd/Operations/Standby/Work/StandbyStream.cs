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
    /// <summary>Minimum interval between writes of the last-used timestamp when several rounds run at once.</summary>
    private const long UsedEachMs = 500;

    /// <summary>Prefix for the stream names that jobs use.</summary>
    public const string Prefix = "standby-";

    public static readonly IReadOnlyList<StreamKind> All =
    [
        Of(Prefix + HomeCopy.Module, (ask, home) => home.Data(Rsync.Find(ask.Parts.Self.Name), isLive: true)),
        Of(Prefix + HomeCopy.Size, (_, home) => home.Size()),
        Of(Prefix + ContentCheck.Stream, (_, home) => home.Digests(GuardLauncher.OwnProgram)),
        Of(OfferedHome.Entries, (ask, home) =>
        {
            NoteUse(ask);
            return home.AllEntries(isHeld: false);
        }),
        Of(HotFiles.Name, (_, home) => home.Blocks(GuardLauncher.OwnProgram)),
        new(OfferedHome.Held, HoldAsync) { IsForJobs = false },
        LastRounds.Request,
    ];

    private static StreamKind Of(string name, Func<StreamAsk, OfferedHome, BoundedCommand> compose) => new(name, (ask, cancel) => Task.Run(() => compose(ask, HomeOf(ask).Home), cancel)) { IsForJobs = false };

    /// <summary>
    /// Pauses the instance. It resumes when the stream closes, when this daemon exits, or at the latest when the pause limit is
    /// reached.
    /// </summary>
    private static async Task<BoundedCommand> HoldAsync(StreamAsk ask, CancellationToken cancel)
    {
        var (instance, home) = HomeOf(ask);
        var runs = await ask.Parts.Driver.ListAsync(cancel);
        var isRunning = runs.Any(run => run.Instance.Whole == instance && run.End is null);
        var held = await ask.Parts.Driver.HoldAsync(instance, StandbySchedule.MaxHold(ask.State, isRunning), cancel)
            ?? throw Errors.Conflict($"The guard on node {ask.Parts.Self.Name} is older than the daemon and cannot pause {instance}. 'systemctl restart pryvd-guard' starts the new guard; running instances continue.");
        return home.AllEntries(isHeld: true) with { Release = () => ReleaseAsync(ask, held) };
    }

    /// <summary>
    /// A copy counts as complete only after this disk has recorded a later time. A standby is therefore newer than a disk if its
    /// snapshot time is later.
    /// </summary>
    private static void NoteUse(StreamAsk ask) => ask.Parts.Session.Parts.UseHomes(Math.Max(ask.Parts.Session.Time.NowMs, ask.Opening.TimeMs), UsedEachMs);

    private static async Task<(int ExitCode, string LastWords)> ReleaseAsync(StreamAsk ask, HeldInstance held)
    {
        var time = await held.LetGoAsync();
        NoteUse(ask);
        return time.Broken is { } broken ? (1, broken) : (0, ((int)time.Time.TotalMilliseconds).ToString(CultureInfo.InvariantCulture));
    }

    private static (InstanceId Instance, OfferedHome Home) HomeOf(StreamAsk ask)
    {
        var self = ask.Parts.Self;
        if (!InstanceId.TryParse(ask.Opening.Replica, out var instance) || ask.State.Running.Assignments.Find(instance) is not { } held || held.Node != self.Node || held.Standby != ask.Caller)
        {
            throw Errors.Conflict($"Node {ask.Caller} is not the standby node of this home on node {self.Name}.");
        }

        if (!CopyPolicy.MayOverwriteStandby(held, ask.Caller, ask.Parts.Session.Parts.Trust.IsVerified))
        {
            throw Errors.Conflict($"Node {self.Name} has not yet verified with a leader that its disk is not an older copy.");
        }

        var home = self.Paths.Home(instance);

        // Do not serve a lost home: the standby may be the only copy of the instance's latest writes.
        return HomeFolders.Problem(held, home) is { } lost ? throw Errors.Conflict($"The data of {instance} is not on node {self.Name}: {lost}")
            : (instance, new OfferedHome(home, $"{self.Paths.Data}/rsync-home.conf"));
    }
}
