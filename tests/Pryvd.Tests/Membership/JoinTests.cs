using Pryvd.Tests.Sessions;

namespace Pryvd.Tests.Membership;

/// <summary>M4: settings that are registered for a node before it joins.</summary>
public sealed class JoinTests
{
    [Fact]
    public async Task A_node_that_names_no_group_gets_the_one_that_was_given_for_its_name()
    {
        await using var land = await Landscape.WithVotersAsync(1);
        await land[0].CommissionAsync("n2", "eu");

        await land.JoinAsync("observer");
        await land.JoinAsync("observer");

        var nodes = land[0].Session.Store.Read().State.Nodes;
        Assert.Equal(["default", "eu", "default"], nodes.Living.Select(node => node.Group));
    }
}
