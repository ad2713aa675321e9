using Fluid.Values;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Files;

/// <summary>An instance as templates see it. The field names match <c>component show -o json</c>.</summary>
internal sealed record TemplateInstance(
    string Id,
    string Component,
    int Ordinal,
    string Node,
    string Datacenter,
    string Address,
    string State,
    bool Healthy,
    IReadOnlyDictionary<string, int> Ports,
    InstanceRole Role
);

/// <summary>The information about a node that templates can use.</summary>
internal sealed record TemplateNode(string Name, string Address, string Datacenter, string Group, string State, TagSet Tags);

/// <summary>
/// A list of items, together with the same list converted to a template value. The object is reused as long as the items do not
/// change.
/// </summary>
internal sealed record TemplateList<T>(IReadOnlyList<T> Items, FluidValue Value)
{
    public static TemplateList<T> CreateOrReuse(List<T> items, TemplateList<T>? previous, Func<T, FluidValue> valueOf) =>
        previous is not null && previous.Items.SequenceEqual(items)
            ? previous
            : new TemplateList<T>(items, ArrayValue.Create(items.ConvertAll(item => valueOf(item))));
}
