using System.Globalization;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Scrubs a synced standby and its home, one <see cref="ScrubSlice"/> at a time. Syncs run between the slices, and a restarted
/// daemon continues where it stopped.
/// </summary>
internal sealed class SyncedScrub(StandbyContext context, StandbyFolder folder)
{
    /// <summary>Syncs alternate between two trees, and each of them may need the repair.</summary>
    private const int RepairRounds = 2;

    private static readonly TimeSpan ShortSlice = TimeSpan.FromMilliseconds(200);

    /// <summary>Syncs wait for a slice, so the slices of a continuous standby are short.</summary>
    public static SnapshotProcess ProcessFor(ClusterState state, InstanceId instance) =>
        Standbys.IsContinuous(state, instance.Component)
            ? SnapshotProcess.Own with
            {
                SliceDuration = ShortSlice,
            }
            : SnapshotProcess.Own;

    public async Task AdvanceAsync(Assignment assignment, CancellationToken cancel)
    {
        var scrub = ScrubRecord.Read(folder);
        scrub = scrub.StartedMs > 0 ? scrub : scrub with { StartedMs = context.NowMs };
        string? finding;
        if (scrub.StandbyPosition < TreeScrub.End)
        {
            var result = await ScrubStandbyAsync(assignment.Instance, scrub.StandbyPosition, cancel);
            scrub = scrub with { StandbyPosition = result.Next };
            finding =
                result.Damaged > 0
                    ? "blocks of the standby were wrong, and are copied again from the live data. Check the disk"
                    : null;
        }
        else
        {
            var home = context.State.Nodes.Find(assignment.Node)!;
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
            context.Logger.LogWarning("The scrub of {Instance} found damage: {Finding}", assignment.Instance, finding);
            context.Registry.RequestRounds(assignment.Instance, RepairRounds);
            new DamageRecord(finding, context.NowMs).Write(folder);
        }

        if (scrub.HomePosition == TreeScrub.End)
        {
            scrub = scrub with { VerifiedMs = scrub.StartedMs, StartedMs = 0, StandbyPosition = 0, HomePosition = 0 };
        }

        scrub.Write(folder);
    }

    private async Task<ScrubResult> ScrubStandbyAsync(InstanceId instance, long from, CancellationToken cancel)
    {
        var command = ProcessFor(context.State, instance)
            .ScrubStandby(folder.Path, from, StandbyScrubber.BytesPerSecond(context.State));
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
