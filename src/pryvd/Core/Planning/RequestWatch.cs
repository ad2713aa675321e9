using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Planning;

/// <summary>Holds back or fails an update whose instances are healthy, according to the requests that they answer.</summary>
internal static class RequestWatch
{
    /// <summary>Whether the component has an update in progress that failed requests could roll back.</summary>
    public static bool AppliesTo(ComponentTables running, Component component) =>
        component
            is {
                Update.Stage: UpdateStage.Canary or UpdateStage.Rolling,
                Spec: { Update: { WatchesRequests: true, Rollback: true }, Routes.Count: > 0, Kind: MemberKind.Main },
            }
        && component.RunVersion == component.Version
        && running.Versions.LastThatRan(component) is not null
        && running.Components.Values.Any(proxy => proxy.Spec.Traffic.Length > 0);

    /// <summary>Returns the trials, in which the verdict on the requests replaces each pass.</summary>
    public static List<Trial> Review(PlanInput input, Component component, List<Trial> trials)
    {
        var healthy = trials.FindAll(trial => input.Running.IsHealthyAndCurrent(trial.Item.Assignment!));
        if (healthy.Count == 0 || !AppliesTo(input.Running, component))
        {
            return trials;
        }

        var sinceMs = healthy.Min(trial => input.State.PastMs(input.Running.StatusOf(trial.Item.Assignment!)!.SinceMs));
        var (result, reason) = Judge(input, component, input.TimeMs - sinceMs);
        return trials.ConvertAll(trial =>
            result > trial.Result ? new Trial(trial.Item, result, reason, ByTime: result == TrialResult.Trying) : trial
        );
    }

    private static (TrialResult Result, string Reason) Judge(PlanInput input, Component component, long healthyMs)
    {
        var waiting = $"watching the first requests of version {component.Version}";
        if (!input.Requests.TryGetValue(component.Name, out var all))
        {
            return (healthyMs < ErrorComparison.WatchMs ? TrialResult.Trying : TrialResult.Passed, waiting);
        }

        var result = TrialResult.Passed;
        foreach (var route in all.GroupBy(series => series.Route, StringComparer.Ordinal))
        {
            var comparison = Compare(input.Running, component, route);
            switch (comparison.Judge(healthyMs))
            {
                case TrialResult.Failed:
                    return (
                        TrialResult.Failed,
                        $"{comparison.New} of the requests for {route.Key} got a server error from version {component.Version}, "
                            + $"against {comparison.Before} from the previous version"
                    );
                case TrialResult.Trying:
                    result = TrialResult.Trying;
                    break;
            }
        }

        return (result, waiting);
    }

    /// <summary>The copies of a part on other nodes are updated later, so their requests count for the previous version.</summary>
    private static ErrorComparison Compare(ComponentTables running, Component component, IEnumerable<VersionRequests> route)
    {
        var byIsNew = route.ToLookup(series => series.Component == component.Name && series.RunVersion == component.RunVersion);
        var previous = byIsNew[false]
            .Where(series => running.Versions.Find(series.Component, series.RunVersion)?.Outcome != VersionOutcome.Failed)
            .GroupBy(series => series.Component, StringComparer.Ordinal)
            .SelectMany(same => same.GroupBy(series => series.RunVersion).MaxBy(version => version.Key)!)
            .SelectMany(series => series.Samples);
        return ErrorComparison.From([.. byIsNew[true].SelectMany(series => series.Samples)], [.. previous]);
    }
}
