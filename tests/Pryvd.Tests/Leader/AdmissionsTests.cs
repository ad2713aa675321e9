using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Leader;

namespace Pryvd.Tests.Leader;

public sealed class AdmissionsTests
{
    [Fact]
    public void A_node_of_the_previous_release_can_join_and_an_older_one_cannot()
    {
        Admissions.RequireCompatible(new NodeRecord { CommandVersion = CommandVersions.Known - 1 });

        Assert.Throws<RpcException>(() =>
            Admissions.RequireCompatible(new NodeRecord { CommandVersion = CommandVersions.Known - 2 })
        );
    }
}
