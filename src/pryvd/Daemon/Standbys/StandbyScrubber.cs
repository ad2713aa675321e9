using Microsoft.Extensions.Logging;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>Advances the scrubs of this node's standbys in turn, and reports the damage that they have found.</summary>
internal sealed class StandbyScrubber(StandbyManager standbys)
{
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(4);

    private readonly Dictionary<InstanceId, string> _lastErrors = [];

    public PeriodicTask Periodic => new("scrubbing standbys", Rest, RunAsync) { DelaysFirstRun = true };

    public static long BytesPerSecond(ClusterState state) => SettingRule.ScrubRateMb.Read(state.Vars) << 20;

    public static bool IsOverdue(ClusterState state, ScrubRecord scrub, long nowMs)
    {
        var intervalMs = SettingRule.Scrub.Read(state.Vars);
        return intervalMs > 0 && Math.Abs(nowMs - scrub.VerifiedMs) >= intervalMs;
    }

    /// <summary>Returns a warning for each instance that has a damaged copy, or in which damage was found during the last day.</summary>
    public static IEnumerable<NodeWarning> Warnings(StandbyContext context, IEnumerable<DataCopy> copies)
    {
        var state = context.State;
        foreach (var group in copies.Where(copy => copy.Instance is not null).GroupBy(copy => copy.Instance!.Value))
        {
            var standby = new StandbyFolder(context.Paths.Standby(group.Key));
            var warning = new NodeWarning(NodeWarningKind.CopyDamaged, $"{group.Key}");
            if (DamageRecord.ReadRecent(standby, context.NowMs) is { } damage)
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
        foreach (var (instance, _) in standbys.Context.Registry.All)
        {
            try
            {
                await standbys.ScrubAsync(instance, cancel);
                _lastErrors.Remove(instance);
            }
            catch (Exception failure) when (StandbyScheduler.IsFailure(failure) && !cancel.IsCancellationRequested)
            {
                if (_lastErrors.GetValueOrDefault(instance) != failure.Message)
                {
                    standbys.Context.Logger.LogWarning("The scrub of {Instance} is delayed: {Reason}", instance, failure.Message);
                }

                _lastErrors[instance] = failure.Message;
            }
        }
    }
}
