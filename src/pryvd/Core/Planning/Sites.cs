using System.Text;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// A group of interchangeable nodes that have the tags a component requires. Includes their failure domains, such as datacenter
/// and rack, in the order of the 'spread' setting.
/// </summary>
internal sealed record Site(NodeClass Nodes, string[] Domains);

/// <summary>
/// The groups of nodes that satisfy one combination of tag constraints and spread setting. Most components use the same
/// combination, so the result is computed once and shared.
/// </summary>
internal sealed class Sites
{
    private readonly Dictionary<NodeClass, Site> _byClass;

    public Sites(IEnumerable<NodeClass> classes, IReadOnlyList<string> spread)
    {
        All = [.. classes.Select(nodes => new Site(nodes, [.. spread.Select(nodes.DomainOf)]))];
        _byClass = All.ToDictionary(site => site.Nodes);
        Values = [.. spread.Select((_, i) => All.Select(site => site.Domains[i]).Distinct(StringComparer.Ordinal).ToList())];
    }

    public IReadOnlyList<Site> All { get; }

    /// <summary>
    /// The distinct values that the nodes have at each level of failure domain, for example all datacenter names.
    /// </summary>
    public IReadOnlyList<string>[] Values { get; }

    public Site? Find(NodeClass nodes) => _byClass.GetValueOrDefault(nodes);

    /// <summary>
    /// Returns a cache key for the component's tag constraints and spread setting. Node name constraints are omitted, because
    /// nodes are not grouped by name.
    /// </summary>
    public static string KeyOf(ComponentSpec spec)
    {
        var key = new StringBuilder();
        foreach (var constraint in spec.Constraints.Where(constraint => !Tags.IsNodeNameConstraint(constraint)))
        {
            // Each field is prefixed with its length, because values may contain any character.
            key.Append(constraint.Not ? '!' : '=').Append(constraint.Key.Length).Append(':').Append(constraint.Key);
            foreach (var value in constraint.Values)
            {
                key.Append('|').Append(value.Length).Append(':').Append(value);
            }
        }

        foreach (var domain in spec.Spread)
        {
            key.Append('/').Append(domain.Length).Append(':').Append(domain);
        }

        return key.ToString();
    }
}
