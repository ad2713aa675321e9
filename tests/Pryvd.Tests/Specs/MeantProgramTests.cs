using Pryvd.Model.Components;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Specs;

/// <summary>R17: any unambiguous name selects a process. Otherwise the error lists the choices.</summary>
public sealed class MeantProgramTests
{
    private readonly MemoryRecords _records = MakeRunning.Cluster();

    public MeantProgramTests()
    {
        Place(MakeRunning.Spec("wiki") with { Command = [], Parts = [MakeRunning.Spec("db"), MakeRunning.Spec("web")] });
        Place(MakeRunning.Spec("core", 2));
        Place(MakeRunning.Spec("alone"));
    }

    [Theory]
    [InlineData("wiki/db", "wiki/0/db")]
    [InlineData("wiki/0/db", "wiki/0/db")]
    [InlineData("alone", "alone/0")]
    [InlineData("alone/0", "alone/0")]
    [InlineData("core/1", "core/1")]
    public void A_name_that_can_mean_one_means_it(string name, string meant) =>
        Assert.Equal(meant, $"{MeantProgram.Of(_records.State.Running, name).Found}");

    [Theory]
    [InlineData("wiki", false, "wiki/0/db, wiki/0/web")]
    [InlineData("core", false, "core/0, core/1")]
    [InlineData("db", true, "did you mean wiki/db?")]
    [InlineData("nobody", true, "'pryvd component list'")]
    [InlineData("core/7", true, "core/7 is not placed on any node")]
    [InlineData("wiki/cache", true, "wiki has no part cache; there are wiki/0/db, wiki/0/web")]
    [InlineData("alone/db", true, "alone has no parts")]
    [InlineData("a/b/c/d", true, "is not a valid instance name")]
    public void Another_says_what_could_be_meant(string name, bool isUnknown, string said)
    {
        var meant = MeantProgram.Of(_records.State.Running, name);

        Assert.Equal((null, isUnknown), (meant.Found, meant.IsUnknown));
        Assert.Contains(said, meant.Problem, StringComparison.Ordinal);
    }

    private void Place(ComponentSpec spec)
    {
        Assert.Equal("ok", _records.Apply(MakeRunning.Put(spec)).Code);
        foreach (var ordinal in Enumerable.Range(0, spec.Count))
        {
            Assert.Equal("ok", _records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", spec.Name, ordinal, "n2"))).Code);
        }
    }
}
