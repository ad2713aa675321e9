using Pryvd.Agent.Networking;
using Pryvd.Model.Components;
using Pryvd.Network;

namespace Pryvd.Tests.Agent;

public sealed class ContainerForwarderTests
{
    [Theory]
    [InlineData(1, 2, true)]
    [InlineData(2, 1, false)]
    public void Forwarding_depends_on_the_count_of_the_part_and_not_on_that_of_the_instances(
        int instances,
        int containers,
        bool isNeeded
    )
    {
        var web = new PartSpec(Core.Make.Spec("web")) { Count = containers };
        var spec = Core.Make.Spec("shop") with { Count = instances, Command = [], Parts = [web] };
        var process = PartAssignments.For(Core.Make.Assignment(new InstanceId("shop", 0), generation: 1, spec))[0];

        Assert.Equal(
            isNeeded,
            ContainerForwarder.NeedsForwarding(new ServiceProcess(process, 1, IsAlternate: false, Serves: true))
        );
    }
}
