using System.Globalization;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Scrubs the standbys on this node and their homes, one <see cref="ScrubSlice"/> at a time. Syncs run between the slices, and a
/// restarted daemon continues where it stopped.
/// </summary>
internal sealed class StandbyScrubber(AgentContext context)
{
    /// <summary>Syncs alternate between two trees, and each of them may need the repair.</summary>
    private const int RepairRounds = 2;

    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan ShortSlice = TimeSpan.FromMilliseconds(200);

    private readonly Dictionary<InstanceId, string> _lastErrors = [];

    public PeriodicTask Periodic => new("scrubbing standbys", Rest, RunAsync) { DelaysFirstRun = true };

    private ClusterState State => context.Session.Store.Read().State;

    private long NowMs => context.Session.Time.NowMs;

    public static long BytesPerSecond(ClusterState state) => SettingRule.ScrubRateMb.Read(state.Vars) << 20;

    /// <summary>Syncs wait for a slice, so the slices of a continuous standby are short.</summary>
    public static SnapshotProcess ProcessFor(ClusterState state, InstanceId instance) =>
        Standbys.IsContinuous(state, instance.Component)
            ? SnapshotProcess.Own with
            {
                SliceDuration = ShortSlice,
            }
            : SnapshotProcess.Own;

    /// <summary>Returns a warning for each instance that has a damaged copy, or in which damage was found during the last day.</summary>
    public static IEnumerable<NodeWarning> Warnings(AgentContext context, IEnumerable<DataCopy> copies)
    {
        var state = context.Session.Store.Read().State;
        if (!(state.Cluster?.ClusterVersion >= FeatureVersions.NodeWarnings))
        {
            yield break;
        }

        foreach (var group in copies.Where(copy => copy.Instance is not null).GroupBy(copy => copy.Instance!.Value))
        {
            var standby = new StandbyFolder(context.Self.Paths.Standby(group.Key));
            var warning = new NodeWarning(NodeWarningKind.CopyDamaged, $"{group.Key}");
            if (DamageRecord.ReadRecent(standby, context.Session.Time.NowMs) is { } damage)
            {
                yield return warning with
                {
                    Detail = damage.Finding,
                };
            }
            else if (group.Any(copy => copy.IsDamaged))
            {
                yield return warning with
                {
                    Detail = "an older copy cannot be restored. Check the disk, and delete the copy",
                };
            }
        }
    }

    private async Task RunAsync(CancellationToken cancel)
    {
        foreach (
            var instance in context.Standbys.All.Select(standby => standby.Key).Where(instance => FindDue(instance) is not null)
        )
        {
            try
            {
                using var instanceLock = await context.UserLocks.EnterAsync(instance, StandbyScheduler.LockKey, cancel);
                if (FindDue(instance) is { } assignment)
                {
                    await AdvanceAsync(assignment, new StandbyFolder(context.Self.Paths.Standby(instance)), cancel);
                }

                _lastErrors.Remove(instance);
            }
            catch (Exception failure) when (failure is WorkException or IOException or DriverException)
            {
                if (_lastErrors.GetValueOrDefault(instance) != failure.Message)
                {
                    context.Session.Context.Logger.LogWarning(
                        "The scrub of {Instance} is delayed: {Reason}",
                        instance,
                        failure.Message
                    );
                }

                _lastErrors[instance] = failure.Message;
            }
        }
    }

    private Assignment? FindDue(InstanceId instance)
    {
        var (state, folder) = (State, new StandbyFolder(context.Self.Paths.Standby(instance)));
        if (
            state.Running.Assignments.Find(instance) is not { } assignment
            || assignment.Standby != context.Self.Node
            || JobRules.OpenJobOn(state, instance) is not null
            || !StandbySchedule.MayCopy(state, assignment)
            || Standbys.IntervalMs(state.Settings, assignment.Spec) == 0
            || assignment.History.Sync.IsMirrored
            || context.Standbys.IsRoundRequested(instance)
            || folder.Complete is not { Job: 0, Content: not null }
        )
        {
            return null;
        }

        var (scrub, intervalMs) = (ScrubRecord.Read(folder), SettingRule.Scrub.Read(state.Vars));
        return intervalMs > 0 && Math.Abs(NowMs - scrub.VerifiedMs) >= intervalMs ? assignment : null;
    }

    private async Task AdvanceAsync(Assignment assignment, StandbyFolder folder, CancellationToken cancel)
    {
        var scrub = ScrubRecord.Read(folder);
        scrub = scrub.StartedMs > 0 ? scrub : scrub with { StartedMs = NowMs };
        string? finding;
        if (scrub.StandbyPosition < TreeScrub.End)
        {
            var result = await ScrubStandbyAsync(assignment.Instance, folder, scrub.StandbyPosition, cancel);
            scrub = scrub with { StandbyPosition = result.Next };
            finding =
                result.Damaged > 0
                    ? "blocks of the standby were wrong, and are copied again from the live data. Check the disk"
                    : null;
        }
        else
        {
            var home = State.Nodes.Find(assignment.Node)!;
            var result = await ScrubHomeAsync(assignment.Instance, home, scrub.HomePosition, cancel);
            scrub = scrub with { HomePosition = result.Next, HasDiverged = scrub.HasDiverged || result.Damaged > 0 };
            finding =
                result.Damaged > 0
                    ? $"blocks of the live data on {home.Name} are unreadable, or have changed without a write. Check that disk and the "
                        + "data. If space allows, the standby from before is kept for a week, with the note 'diverged'"
                    : null;
        }

        if (finding is not null)
        {
            context.Session.Context.Logger.LogWarning(
                "The scrub of {Instance} found damage: {Finding}",
                assignment.Instance,
                finding
            );
            context.Standbys.RequestRounds(assignment.Instance, RepairRounds);
            new DamageRecord(finding, NowMs).Write(folder);
        }

        if (scrub.HomePosition == TreeScrub.End)
        {
            scrub = scrub with { VerifiedMs = scrub.StartedMs, StartedMs = 0, StandbyPosition = 0, HomePosition = 0 };
        }

        scrub.Write(folder);
    }

    private async Task<ScrubResult> ScrubStandbyAsync(
        InstanceId instance,
        StandbyFolder folder,
        long from,
        CancellationToken cancel
    )
    {
        var command = ProcessFor(State, instance).ScrubStandby(folder, from, BytesPerSecond(State));
        var end = await (command with { Driver = context.Driver, MaxOutput = 2_000, IncludesStderr = true }).RunAsync(cancel);
        return ResultOf(end.ExitCode, end.LastLine);
    }

    private async Task<ScrubResult> ScrubHomeAsync(InstanceId instance, Node home, long from, CancellationToken cancel)
    {
        var source = new HomeSource(context.Session, home, what => new StreamOpening
        {
            What = what,
            Replica = $"{instance}",
            Since = from.ToString(CultureInfo.InvariantCulture),
        });
        var reader = new SourceReader(source, progress: null);
        var end = await reader.ReadAsync(StandbyStream.Scrub, () => Stream.Null, TimeSpan.Zero, cancel);
        return ResultOf(end.ExitCode, end.LastWords);
    }

    private static ScrubResult ResultOf(int? exitCode, string output) =>
        (exitCode == 0 ? ScrubResult.Parse(output) : null)
        ?? throw new WorkException(output.Length > 0 ? output : "its process was killed");
}
