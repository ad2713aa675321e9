using Grpc.Core;
using Pryvd.Hosting;
using Pryvd.Leader;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Leader;

/// <summary>T4: the built-in HTTPS components follow the program, unless an operator has changed them.</summary>
public sealed class FrontDoorUpkeepTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Components_of_an_earlier_version_are_upgraded_only_if_they_are_unchanged(bool isChanged)
    {
        await using var node = await TestNode.InitAsync();
        ClusterState State() => node.Session.Store.Read().State;
        string Fingerprint() =>
            FrontDoorFile.Fingerprint(FrontDoorFile.Components.Select(name => State().Running.Components[name].SpecJson));
        Task PutAsync(string name, int count) =>
            LeaderCalls.ProposeAsync(node.Session, ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec(name, count)));
        await PutAsync(FrontDoorFile.Proxy, 0);
        await PutAsync(FrontDoorFile.Certificates, 0);
        var recorded = Fingerprint();
        if (isChanged)
        {
            await PutAsync(FrontDoorFile.Proxy, 2);
        }

        await node.Vars.SetVarsAsync(
            TestCalls.Set("cluster", FrontDoorFile.FingerprintKey, $"\"{recorded}\""),
            TestCalls.WithDeadline
        );
        try
        {
            await new FrontDoorUpkeep((MemberSession)node.Session, TimeProvider.System).RunAsync(State());
        }
        catch (RpcException conflict) when (conflict.StatusCode is StatusCode.Aborted or StatusCode.FailedPrecondition)
        {
            // The node's own leader duty has upgraded the components first.
        }

        Assert.Equal(!isChanged, State().Running.Components[FrontDoorFile.Proxy].Spec.OnEachNode);
        Assert.Equal(!isChanged, State().Running.Components[FrontDoorFile.Certificates].Spec.Schedule is not null);
    }
}
