using Pryv.V1;
using Pryvd.Cli.Setup;
using Pryvd.Cli.Verbs;

namespace Pryvd.Tests.Cli;

public sealed class NodeAddTests
{
    [Theory]
    [InlineData("ready", 2, "null", null, null)]
    [InlineData("ready", 2, "null", "witness", null)]
    [InlineData("ready", 2, "null", "voter", "with the role witness")]
    [InlineData("dead", 2, "null", null, "counts it as dead")]
    [InlineData("dead", 2, "\"revoked\"", null, "pryvd leave --force")]
    [InlineData("dead", 1, "null", null, null)]
    [InlineData("decommissioned", 2, "null", null, "was removed")]
    public void A_machine_of_the_cluster_is_accepted_only_if_it_works_in_the_wanted_role(
        string state,
        int epoch,
        string denial,
        string? role,
        string? expected
    )
    {
        var machine = new MachineSurvey(
            $$"""status={"node": "n2", "cluster_id": "one", "epoch": {{epoch}}, "denial": {{denial}} }""",
            DateTimeOffset.UnixEpoch
        );
        var node = new Node
        {
            Name = "n2",
            State = state,
            Role = "witness",
        };

        var conflict = NodeAdd.FindConflict(machine, new StatusReply { ClusterId = "one", Epoch = 2 }, [node], role);

        Assert.Equal(expected is null, conflict is null);
        Assert.Contains(expected ?? "", conflict ?? "", StringComparison.Ordinal);
    }
}
