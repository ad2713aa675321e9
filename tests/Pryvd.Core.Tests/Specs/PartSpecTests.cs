using System.Reflection;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Tests.Specs;

public sealed class PartSpecTests
{
    /// <summary>A part would silently lose such a key if its property were declared by the component alone.</summary>
    [Fact]
    public void No_key_of_a_part_is_a_property_of_the_component_alone()
    {
        var keys = SpecFields.Keys(KeyScope.Part).Select(field => field.Key!.Name.Replace("_", "", StringComparison.Ordinal));
        var ofComponent = typeof(ComponentSpec)
            .GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Select(property => property.Name)
            .Except(typeof(PartSpec).GetProperties().Select(property => property.Name));

        // The component stores the hooks of its parts.
        Assert.Equal(["hooks"], keys.Intersect(ofComponent, StringComparer.OrdinalIgnoreCase));
    }
}
