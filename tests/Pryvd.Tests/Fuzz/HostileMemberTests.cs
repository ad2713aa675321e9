using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Wire;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Pryvd.Tests.Peers;
using Member = Pryv.Consensus.Membership.Member;

namespace Pryvd.Tests.Fuzz;

/// <summary>
/// G6, invariant 1: a member with a valid certificate that sends garbage over a real link to the peer port does not crash the
/// node.
/// </summary>
[Trait("Category", "Fuzz")]
public sealed class HostileMemberTests
{
    private static readonly MemberId Hostile = new(0xBAD);

    [Fact]
    public async Task Only_a_message_that_violates_a_Raft_invariant_stops_the_process()
    {
        var node = await WithHostileMemberAsync();
        try
        {
            await FuzzRuns.EachAsync(300, async random =>
            {
                node = await StillAliveAsync(node) ? node : await WithHostileMemberAsync();
                await AttackAsync(node, random);
            });
            node = await StillAliveAsync(node) ? node : await WithHostileMemberAsync();
            var session = (MemberSession)node.Session;
            Assert.Equal(session.Store.Digest, session.Store.RecomputeDigest());
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    /// <summary>
    /// Starts a single-voter leader and adds a learner that the test impersonates, using the node's certificate.
    /// </summary>
    private static async Task<TestNode> WithHostileMemberAsync()
    {
        var node = await TestNode.InitAsync();
        var session = (MemberSession)node.Session;
        await session.Runner.ChangeAsync([
            new MemberChange.Put(new Member(Hostile, session.NodeId, "127.0.0.1:1", MemberRole.Learner)),
        ]);
        return node;
    }

    private static async Task<bool> StillAliveAsync(TestNode node)
    {
        var session = (MemberSession)node.Host.Session!;
        if (!session.Runner.Ended.IsCompleted)
        {
            return true;
        }

        await node.DisposeAsync();
        return false;
    }

    /// <summary>
    /// A second leader in a term, or an acknowledgement of something that was never sent, stops a member by design (DESIGN.md of
    /// the consensus library). Nothing else may stop it.
    /// </summary>
    private static async Task AttackAsync(TestNode node, Random random)
    {
        var session = (MemberSession)node.Session;
        var sent = await SendAsync(session, node.Host.Address, random);
        if (session.Runner.Ended.IsCompleted)
        {
            var failure = await session.Runner.Ended;
            Assert.True(failure is InvariantException, $"{failure}\nafter {string.Join("\n", sent)}");
        }
    }

    /// <summary>Sends a few messages over one link and returns them for the failure message.</summary>
    private static async Task<IReadOnlyList<Message>> SendAsync(MemberSession session, string address, Random random)
    {
        var messages = Enumerable
            .Range(0, random.Next(1, 6))
            .Select(_ => HostileMessages.Next(random, Hostile, session))
            .ToList();
        await using var link = await TestLink.OpenAsync(session, address);
        Assert.Equal(0, (await link.AnswerAsync()).Status);
        await link.SendAsync(messages.Select(m => Bytes(m, random)));

        // The node either rejects one of the messages or accepts them all.
        await link.FinishAsync();
        await session.ReadIndexAsync();
        return messages;
    }

    private static byte[] Bytes(Message message, Random random)
    {
        var bytes = MessageCodec.Encode(message).ToArray();
        return random.Next(4) == 0 ? Mutated.From(bytes, random) : bytes;
    }
}
