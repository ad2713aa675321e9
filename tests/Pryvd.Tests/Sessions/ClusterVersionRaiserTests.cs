using Pryv.Consensus;
using Pryv.Consensus.Replication;
using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Pryvd.Tests.Commands;
using Case = Pryv.Internal.V1.CommandEnvelope.CommandOneofCase;

namespace Pryvd.Tests.Sessions;

/// <summary>M13: raising the cluster's version also takes into account commands that are not yet in the log.</summary>
public sealed class ClusterVersionRaiserTests
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(1);
    private readonly TaskCompletionSource _logAccepts = new();
    private readonly List<Case> _written = [];

    [Theory]
    [InlineData(CommandVersions.Floor, "conflict")]
    [InlineData(CommandVersions.Known, "ok")]
    public async Task A_raise_waits_for_a_node_that_is_being_admitted_and_may_be_older(uint knows, string code)
    {
        _records.Apply(
            Make.Envelope(envelope =>
                envelope.ReportNode = new ReportNode
                {
                    NodeId = "id1",
                    Address = "10.0.0.1:7411",
                    CommandVersion = CommandVersions.Known,
                }
            )
        );
        _records.Apply(Make.Envelope(envelope => envelope.RaiseClusterVersion = new() { Version = CommandVersions.Floor }));
        _records.Apply(Make.Token("t2"));
        var raise = new ClusterVersionRaiser(
            () => _records.State,
            () => Task.FromResult<LogIndex?>(_records.Applied),
            WriteAsync
        );
        var older = Make.Node("n2", "id2", "2", 2);
        older.CommandVersion = CommandVersions.Floor;

        var admitted = raise.ProposeAsync(Make.Admit("t2", older));
        var set = raise.ProposeAsync(NewestCommand());
        Assert.Equal([Case.AdmitNode], _written);
        _logAccepts.SetResult();
        await admitted.WaitAsync(Within.DefaultTimeout);
        Assert.Equal("conflict", ((CommandReply)(await set.WaitAsync(Within.DefaultTimeout)).Result!).Code);
        Assert.Equal([Case.AdmitNode], _written);

        _records.Apply(
            Make.Envelope(envelope =>
                envelope.ReportNode = new ReportNode
                {
                    NodeId = "id2",
                    Address = "10.0.0.1:7411",
                    CommandVersion = knows,
                }
            )
        );
        var again = await raise.ProposeAsync(NewestCommand());
        Assert.Equal(code, ((CommandReply)again.Result!).Code);
    }

    [Fact]
    public async Task The_first_command_raises_an_old_cluster_to_the_floor_although_a_dead_node_is_older()
    {
        _records.Apply(Make.Token("t2"));
        _records.Apply(Make.Admit("t2", Make.Node("n2", "id2", "2", 2)));
        _logAccepts.SetResult();
        var raise = new ClusterVersionRaiser(
            () => _records.State,
            () => Task.FromResult<LogIndex?>(_records.Applied),
            WriteAsync
        );
        var report = Make.Envelope(envelope =>
            envelope.ReportNode = new ReportNode
            {
                NodeId = "id1",
                Address = "10.0.0.1:7411",
                CommandVersion = CommandVersions.Known,
            }
        );

        Assert.True(raise.AppliesTo(report));
        Assert.Equal("ok", ((CommandReply)(await raise.ProposeAsync(report)).Result!).Code);

        Assert.Equal(CommandVersions.Floor, _records.State.Cluster!.ClusterVersion);
        Assert.False(raise.AppliesTo(Make.Set("cluster", "pryvd.standby.max_round_trip_ms", "20")));
        Assert.Equal("0.1", _records.State.Nodes.Find("n2")!.Version);
        Assert.Equal("conflict", ((CommandReply)(await raise.ProposeAsync(NewestCommand())).Result!).Code);
    }

    /// <summary>A value that no release lists needs the newest command set.</summary>
    private static CommandEnvelope NewestCommand() =>
        Make.Envelope(envelope => envelope.Decide = new Decide { Decisions = { new Decision { Action = "a_new_one" } } });

    /// <summary>Simulates a log that blocks writes until the test releases it.</summary>
    private async Task<ProposalResult> WriteAsync(CommandEnvelope command)
    {
        _written.Add(command.CommandCase);
        await _logAccepts.Task;
        command.Version = CommandVersions.RequiredBy(command);
        return new ProposalResult(ProposalStatus.Applied, _records.Applied, _records.Apply(command), null);
    }
}
