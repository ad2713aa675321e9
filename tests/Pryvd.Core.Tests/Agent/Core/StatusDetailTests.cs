using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>The text of a status has a limit, which must not garble the advice in it.</summary>
public sealed class StatusDetailTests
{
    [Fact]
    public void Lost_data_is_described_once_for_all_parts() =>
        Assert.Equal("db: the marker is missing", DetailIn(new World { DataLost = true }));

    [Theory]
    [InlineData(30)]
    [InlineData(100)]
    public void A_long_status_ends_with_a_whole_word(int words)
    {
        var world = new World { FolderFault = string.Join(' ', Enumerable.Repeat("unwritable", words)) };

        Assert.EndsWith(" unwritable …", DetailIn(world), StringComparison.Ordinal);
    }

    private static string DetailIn(World world)
    {
        ComponentSpec[] parts = [Make.Spec("db"), Make.Spec("web")];
        var spec = Make.Spec("core") with { Command = [], Parts = [.. parts.Select(part => new PartSpec(part) { Count = 1 })] };
        world.Assign(Make.Core0, (_, index) => Make.Assignment(Make.Core0, index, spec));
        world.RunFor(10_000);
        return world.State().Recorded.Values.First().Parent!.Detail;
    }
}
