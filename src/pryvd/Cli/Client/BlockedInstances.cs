using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Hosting;

namespace Pryvd.Cli.Client;

/// <summary>
/// Tracks instances for which the cluster can currently do nothing, such as one that no node can take. Temporary causes, such as
/// a starting node, do not count.
/// </summary>
internal sealed class BlockedInstances(Call call)
{
    /// <summary>After this time an instance either has a node or is waiting for something.</summary>
    private static readonly TimeSpan InitialDelay = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    /// <summary>Limited because the leader computes a plan for each query.</summary>
    private const int MaxQueries = 10;

    private readonly WaitExplainer _explainer = new(call);
    private readonly Dictionary<string, (string Why, int Looks)> _reasons = new(StringComparer.Ordinal);
    private Deadline _next = Deadline.In(InitialDelay);

    /// <summary>Returns why the instance was blocked in two consecutive polls, or null if it does not need an operator.</summary>
    public string? Why(Instance instance) =>
        _reasons.TryGetValue(KeyOf(instance), out var known) && known.Looks > 1 ? known.Why : null;

    /// <param name="beforePrint">Called before anything is printed.</param>
    public async Task Poll(IEnumerable<Component> components, Action beforePrint)
    {
        if (!_next.IsExpired)
        {
            return;
        }

        var waiting = components
            .SelectMany(component =>
                component.Instances.Where(instance => instance.Missing != "" && WaitsForLeader(instance, component))
            )
            .GroupBy(KeyOf, StringComparer.Ordinal)
            .Take(MaxQueries)
            .ToDictionary(same => same.Key, same => same.First(), StringComparer.Ordinal);
        _reasons.Keys.Except(waiting.Keys).ToList().ForEach(key => _reasons.Remove(key));
        foreach (var (key, instance) in waiting)
        {
            var (why, needsPerson) = await _explainer.Why(instance.Id);
            _reasons[key] = needsPerson ? (why, _reasons.GetValueOrDefault(key).Looks + 1) : default;
            if (needsPerson || instance.Node == "")
            {
                _explainer.Print(instance.Id, $"{instance.Missing}{(why.Length > 0 ? $": {why}" : "")}", beforePrint);
            }
        }

        _next = Deadline.In(PollInterval);
    }

    /// <summary>Returns whether the instance has no current assignment that a node could carry out.</summary>
    private static bool WaitsForLeader(Instance instance, Component component) =>
        instance.Node == "" || instance.State == ComponentFormatter.Unknown || instance.SpecVersion < component.Version;

    /// <summary>Unplaced instances of one component share a key, because they wait for the same reason.</summary>
    private static string KeyOf(Instance instance) => instance.Node == "" ? instance.Id.Split('/')[0] : instance.Id;
}
