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
    [InlineData(CommandVersions.First, "conflict")]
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
        _records.Apply(Make.Token("t2"));
        var raise = new ClusterVersionRaiser(
            () => _records.State,
            () => Task.FromResult<LogIndex?>(_records.Applied),
            WriteAsync
        );
        var older = Make.Node("n2", "id2", "2", 2);
        older.CommandVersion = CommandVersions.First;

        var admitted = raise.ProposeAsync(Make.Admit("t2", older));
        var set = raise.ProposeAsync(Make.Set("cluster", "pryvd.retire_after_minutes", "1440"));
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
        var again = await raise.ProposeAsync(Make.Set("cluster", "pryvd.retire_after_minutes", "1440"));
        Assert.Equal(code, ((CommandReply)again.Result!).Code);
    }

    /// <summary>Simulates a log that blocks writes until the test releases it.</summary>
    private async Task<ProposalResult> WriteAsync(CommandEnvelope command)
    {
        _written.Add(command.CommandCase);
        await _logAccepts.Task;
        command.Version = CommandVersions.RequiredBy(command);
        return new ProposalResult(ProposalStatus.Applied, _records.Applied, _records.Apply(command), null);
    }
}
