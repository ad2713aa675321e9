using Pryv.V1;
using Pryvd.Cli.Printing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Calling;

/// <summary>
/// Tracks instances for which the cluster can currently do nothing, such as one that no node can take. Temporary causes, such as
/// a starting node, do not count.
/// </summary>
internal sealed class StandingInstances(Call call)
{
    /// <summary>After this time an instance either has a node or is waiting for something.</summary>
    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Again = TimeSpan.FromSeconds(5);

    /// <summary>Limited because the leader computes a plan for each query.</summary>
    private const int MostAsked = 10;

    private readonly WaitNotes _notes = new(call);
    private readonly Dictionary<string, (string Why, int Looks)> _known = new(StringComparer.Ordinal);
    private Deadline _next = Deadline.In(Calm);

    /// <summary>Returns why the instance was blocked in two consecutive polls, or null if it does not need an operator.</summary>
    public string? Why(Instance instance) => _known.TryGetValue(KeyOf(instance), out var known) && known.Looks > 1 ? known.Why : null;

    /// <param name="before">Called before anything is printed.</param>
    public async Task Look(IEnumerable<Component> components, Action before)
    {
        if (!_next.IsOver)
        {
            return;
        }

        var waiting = components.SelectMany(component => component.Instances.Where(instance => instance.Missing != "" && IsForCluster(instance, component)))
            .GroupBy(KeyOf, StringComparer.Ordinal).Take(MostAsked).ToDictionary(same => same.Key, same => same.First(), StringComparer.Ordinal);
        _known.Keys.Except(waiting.Keys).ToList().ForEach(key => _known.Remove(key));
        foreach (var (key, instance) in waiting)
        {
            var (why, needsPerson) = await _notes.Why(instance.Id);
            _known[key] = needsPerson ? (why, _known.GetValueOrDefault(key).Looks + 1) : default;
            if (needsPerson || instance.Node == "")
            {
                _notes.Tell(instance.Id, $"{instance.Missing}{(why.Length > 0 ? $": {why}" : "")}", before);
            }
        }

        _next = Deadline.In(Again);
    }

    /// <summary>Returns whether the instance has no current assignment that a node could carry out.</summary>
    private static bool IsForCluster(Instance instance, Component component) => instance.Node == "" || instance.State == ComponentText.Unknown || instance.SpecVersion < component.Version;

    /// <summary>Unplaced instances of one component share a key, because they wait for the same reason.</summary>
    private static string KeyOf(Instance instance) => instance.Node == "" ? instance.Id.Split('/')[0] : instance.Id;
}
