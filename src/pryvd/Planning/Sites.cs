using System.Text;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>A class of nodes that meets the tag constraints, with its failure domains in the order of the spread.</summary>
internal sealed record Site(NodeClass Nodes, string[] Domains);

/// <summary>
/// The sites that are open to components with the same constraints and spread. Most components of a cluster share these, so they
/// are computed once for all of them.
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

    /// <summary>The distinct values of each failure domain.</summary>
    public IReadOnlyList<string>[] Values { get; }

    public Site? Find(NodeClass nodes) => _byClass.GetValueOrDefault(nodes);

    /// <summary>
    /// Returns a key that is equal for components with the same sites. Constraints on the node name are left out, because classes
    /// do not distinguish nodes by name.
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
