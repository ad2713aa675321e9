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

/// <summary>A node as templates see it.</summary>
internal sealed record TemplateNode(string Name, string Address, string Datacenter, string Group, string State, TagSet Tags);

/// <summary>A list together with its template value. The same object is reused while the items are equal.</summary>
internal sealed record TemplateList<T>(IReadOnlyList<T> Items, FluidValue Value)
{
    public static TemplateList<T> CreateOrReuse(List<T> items, TemplateList<T>? previous, Func<T, FluidValue> valueOf) =>
        previous is not null && previous.Items.SequenceEqual(items)
            ? previous
            : new TemplateList<T>(items, ArrayValue.Create(items.ConvertAll(item => valueOf(item))));
}
