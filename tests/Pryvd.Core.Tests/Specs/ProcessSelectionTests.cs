using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Specs;

/// <summary>R17: any unambiguous name selects a process. Otherwise the error lists the choices.</summary>
public sealed class ProcessSelectionTests
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster();

    public ProcessSelectionTests()
    {
        PlaceAll(
            ComponentCommandBuilder.Spec("wiki") with
            {
                Command = [],
                Parts = [new(ComponentCommandBuilder.Spec("db")), new(ComponentCommandBuilder.Spec("web"))],
            }
        );
        PlaceAll(ComponentCommandBuilder.Spec("core", 2));
        PlaceAll(ComponentCommandBuilder.Spec("alone"));
    }

    [Theory]
    [InlineData("wiki/db", "wiki/0/db")]
    [InlineData("wiki/0/db", "wiki/0/db")]
    [InlineData("alone", "alone/0")]
    [InlineData("alone/0", "alone/0")]
    [InlineData("core/1", "core/1")]
    public void An_unambiguous_name_is_resolved(string name, string expected) =>
        Assert.Equal(expected, $"{ProcessSelection.Resolve(_records.State.Running, name).Found}");

    [Theory]
    [InlineData("wiki", false, "wiki/0/db, wiki/0/web")]
    [InlineData("core", false, "core/0, core/1")]
    [InlineData("db", true, "did you mean wiki/db?")]
    [InlineData("nobody", true, "'pryvd ps'")]
    [InlineData("core/7", true, "core/7 is not placed on any node")]
    [InlineData("wiki/cache", true, "wiki has no service cache; the valid names are wiki/0/db, wiki/0/web")]
    [InlineData("alone/db", true, "alone has no services")]
    [InlineData("a/b/c/d", true, "is not a valid instance name")]
    public void An_ambiguous_or_unknown_name_lists_the_choices(string name, bool isUnknown, string expected)
    {
        var selection = ProcessSelection.Resolve(_records.State.Running, name);

        Assert.Equal((null, isUnknown), (selection.Found, selection.IsUnknown));
        Assert.Contains(expected, selection.Error, StringComparison.Ordinal);
    }

    private void PlaceAll(ComponentSpec spec)
    {
        Assert.Equal("ok", _records.Apply(ComponentCommandBuilder.Put(spec)).Code);
        foreach (var ordinal in Enumerable.Range(0, spec.Count))
        {
            Assert.Equal(
                "ok",
                _records
                    .Apply(
                        ComponentCommandBuilder.Decide(
                            ComponentCommandBuilder.Decision(_records, "place", spec.Name, ordinal, "n2")
                        )
                    )
                    .Code
            );
        }
    }
}
