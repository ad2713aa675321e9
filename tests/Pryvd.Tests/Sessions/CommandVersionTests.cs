using Pryv.Consensus.Replication;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Sessions;

/// <summary>M13: features of a new version become available only when all nodes run that version.</summary>
public sealed class CommandVersionTests
{
    [Fact]
    public async Task A_new_feature_is_refused_until_the_older_node_is_upgraded_or_removed()
    {
        await using var cluster = await InProcessCluster.WithVotersAsync(1);
        var session = cluster[0].Session;
        await FirstReport.WaitAsync(session);
        await AppliedAsync(
            session,
            Make.Envelope(envelope =>
                envelope.CreateToken = new CreateToken
                {
                    Id = "t1",
                    Hash = Make.TokenHash,
                    Role = "observer",
                    ExpiresMs = session.Time.NowMs + 60_000,
                }
            )
        );
        var old = Make.Node("old", "id9", "", 9);
        (old.Version, old.CommandVersion) = ("0.10.0", CommandVersions.Floor);
        Assert.Equal("", (await AppliedAsync(session, Make.Admit("t1", old))).Message);

        var known = SpecJson.Write(
            new ComponentSpec
            {
                Name = "core",
                Count = 0,
                Command = ["/bin/true"],
            }
        );
        Assert.Equal("ok", (await AppliedAsync(session, Put(known))).Code);

        var refused = await AppliedAsync(session, Put(known.Insert(known.Length - 1, ",\"a_new_key\":{}")));
        Assert.Equal(("conflict", CommandVersions.Floor), (refused.Code, Version(session)));
        Assert.Contains("old (pryvd 0.10.0)", refused.Message, StringComparison.Ordinal);

        await AppliedAsync(session, Make.Dismiss("old", "expired"));
        await AppliedAsync(session, Put(known));
        Assert.Equal(CommandVersions.Known, Version(session));
    }

    private static uint Version(ClusterSession session) => session.Store.Read().State.Cluster!.ClusterVersion;

    private static CommandEnvelope Put(string specJson) =>
        Make.Envelope(envelope =>
            envelope.PutComponent = new PutComponent
            {
                Writes =
                {
                    new ComponentWrite { Name = "core", SpecJson = specJson },
                },
            }
        );

    private static async Task<CommandReply> AppliedAsync(ClusterSession session, CommandEnvelope envelope)
    {
        var result = await session.ProposeAsync(envelope).WaitAsync(Within.DefaultTimeout);
        Assert.Equal(ProposalStatus.Applied, result.Status);
        return (CommandReply)result.Result!;
    }
}
