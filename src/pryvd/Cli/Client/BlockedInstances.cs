using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Hosting;

namespace Pryvd.Cli.Client;

/// <summary>
/// Tracks instances that are blocked until an operator acts, such as an instance that fits on no node. Temporary delays, such as
/// a starting node, are ignored.
/// </summary>
internal sealed class BlockedInstances(Call call)
{
    /// <summary>Delay before the first poll. An instance that still has no node after this delay is probably blocked.</summary>
    private static readonly TimeSpan InitialDelay = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Maximum number of instances per poll for which the CLI asks the leader why they are waiting. Each such query is expensive,
    /// because the leader computes a new plan.
    /// </summary>
    private const int MaxQueries = 10;

    private readonly WaitExplainer _explainer = new(call);
    private readonly Dictionary<string, (string Why, int Looks)> _reasons = new(StringComparer.Ordinal);
    private Deadline _next = Deadline.In(InitialDelay);

    /// <summary>
    /// Returns the reason if the instance was blocked in two consecutive polls. Returns null if no operator action is needed.
    /// </summary>
    public string? Why(Instance instance) =>
        _reasons.TryGetValue(KeyOf(instance), out var known) && known.Looks > 1 ? known.Why : null;

    /// <param name="isBrief">Whether to print only the delays that need an operator.</param>
    /// <param name="beforePrint">Called before anything is printed.</param>
    public async Task Poll(IEnumerable<Component> components, bool isBrief, Action beforePrint)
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
            if (needsPerson || (!isBrief && instance.Node == ""))
            {
                _explainer.Print(instance.Id, $"{instance.Missing}{(why.Length > 0 ? $": {why}" : "")}", beforePrint);
            }
        }

        _next = Deadline.In(PollInterval);
    }

    /// <summary>Returns whether the instance is waiting for the leader to give it a node or the current version.</summary>
    private static bool WaitsForLeader(Instance instance, Component component) =>
        instance.Node == "" || instance.State == ComponentFormatter.Unknown || instance.SpecVersion < component.Version;

    /// <summary>
    /// Returns the key under which an instance's reason for waiting is cached. A component's unplaced instances all wait for the
    /// same reason, so they share one key.
    /// </summary>
    private static string KeyOf(Instance instance) => instance.Node == "" ? instance.Id.Split('/')[0] : instance.Id;
}
