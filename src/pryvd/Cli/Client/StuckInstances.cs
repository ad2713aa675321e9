using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>
/// Tracks instances that have been failing long enough to need an operator, so that a command can stop waiting early on a crash
/// loop.
/// </summary>
internal sealed class StuckInstances(TimeProvider clock)
{
    /// <summary>The note of an instance whose new version still computes or writes, and for which its other services may be waiting.</summary>
    public const string Working = "working";

    private const string TemplateRefused = "template_refused";

    /// <summary>
    /// How long an instance may fail before it counts as stuck. A dependency applied at the same time may be slow to start.
    /// </summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(20);

    /// <summary>
    /// A shorter wait before a failing instance counts as stuck. It applies to failures that cannot be caused by a slow
    /// dependency. It is just long enough for the status to stop describing the previous process.
    /// </summary>
    private static readonly TimeSpan ShortGracePeriod = TimeSpan.FromSeconds(3);

    private readonly Dictionary<string, long> _since = new(StringComparer.Ordinal);

    /// <param name="missing">All unhealthy instances. An instance that is starting between two crashes still counts as
    /// unhealthy.</param>
    public void Update(List<Instance> missing)
    {
        missing = missing.FindAll(instance => instance.Note != Working);
        _since
            .Keys.Except(missing.Where(instance => !instance.Outdated).Select(instance => instance.Id))
            .ToList()
            .ForEach(id => _since.Remove(id));
        foreach (
            var instance in missing.Where(instance =>
                !instance.Outdated
                && (ComponentFormatter.NeedsOperator(instance) || instance.Note is "former_file" or TemplateRefused)
            )
        )
        {
            _since.TryAdd(instance.Id, clock.GetTimestamp());
        }
    }

    public bool Has(Instance instance) =>
        _since.TryGetValue(instance.Id, out var since)
        && clock.GetElapsedTime(since)
            >= (instance.State == ComponentFormatter.GaveUp || instance.Note == TemplateRefused ? ShortGracePeriod : GracePeriod);
}
