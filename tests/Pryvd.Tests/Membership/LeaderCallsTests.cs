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
