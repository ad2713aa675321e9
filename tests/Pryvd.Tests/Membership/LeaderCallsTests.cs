using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Rpc;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Membership;

public sealed class LeaderCallsTests
{
    private const string Method = "/test/Look";

    [Fact]
    [Trait("requirement", "M1")]
    public async Task A_new_leader_answers_nothing_before_it_has_applied_what_its_predecessors_committed()
    {
        await using var machine = new Sessions.Machine("n1", "dc1");
        await machine.StartAsync();
        await machine.Host.ChangeAsync(() => InitFlow.RunAsync(machine.Host, "demo", "", []));
        await Within.UntilAsync(() => machine.Session.Leads);
        for (var restart = 0; restart < 5; restart++)
        {
            await machine.StopAsync();
            await machine.StartAsync();
            machine.Leader.Register<ReadMode, WriteReply>(Method, (_, _, _) =>
            {
                Assert.Equal(machine.Session.Term, machine.Session.Store.Read().Position.Term);
                return Task.FromResult(new WriteReply());
            });
            await Within.UntilAsync(() => machine.Host.Session is not null);
            await CallUntilLeaderAsync(machine.Leader).WaitAsync(Within.DefaultTimeout);
        }
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_call_that_needs_the_cluster_keys_goes_to_the_next_leader_if_this_one_gives_up_its_vote()
    {
        await using var cluster = await Sessions.InProcessCluster.WithVotersAsync(1);
        var (first, next) = (cluster[0], await cluster.JoinAsync("auto"));
        var deadline = DateTime.UtcNow + Within.DefaultTimeout;
        Pryvd.Model.Actor actor = new(first.Name, 0, 1);
        first.Leader.Register<ReadMode, WriteReply>(Method, async (_, _, cancel) =>
        {
            var tag = new TagNodeRequest { Node = first.Name, Set = { ["duty.manager"] = "no" } };
            await first.Leader.CallAsync<WriteReply>("/pryv.v1.Nodes/TagNode", tag, actor, deadline, cancel);
            await Within.UntilAsync(() => !first.Host.IdentityFolder.KeyStore.Exists);
            return UseKeys(first);
        });
        next.Leader.Register<ReadMode, WriteReply>(Method, (_, _, _) => Task.FromResult(UseKeys(next)));

        await first.Leader.CallAsync<WriteReply>(Method, new ReadMode(), actor, deadline, CancellationToken.None);

        Assert.True(next.Session.Leads);
    }

    private static WriteReply UseKeys(Sessions.Machine machine)
    {
        using var keys = ClusterKeyLoader.Require(machine.Host);
        return new WriteReply();
    }

    /// <summary>Retries without a delay, so that the call arrives as soon as the node becomes leader.</summary>
    private static async Task CallUntilLeaderAsync(LeaderCalls leader)
    {
        while (true)
        {
            try
            {
                await leader.AnswerAsync(Method, Google.Protobuf.ByteString.Empty, new("n1", 0, 1), CancellationToken.None);
                return;
            }
            catch (NotLeaderException)
            {
                await Task.Yield();
            }
        }
    }
}
