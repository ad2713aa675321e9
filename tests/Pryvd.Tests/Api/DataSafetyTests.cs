using Pryvd.Api;
using Pryvd.Cli.Formatting;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Tests.Planning;
using GetRestartsReply = Pryv.V1.GetRestartsReply;
using Standby = Pryv.V1.Standby;

namespace Pryvd.Tests.Api;

/// <summary>The summary of a component's data describes the instance that would lose the most.</summary>
public sealed class DataSafetyTests
{
    private const long NowMs = 100_000_000;

    private readonly PlanWorld _world = new();
    private readonly GetRestartsReply _reported = new();
    private readonly Dictionary<string, long> _backups = [];

    public DataSafetyTests()
    {
        _world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        _world.PutComponent(TestSpec.Create("db", 2, HomePolicy.Wait));
        _world.PutComponent(TestSpec.Create("web", 1));
        _world.Settle();
        _world.AddNode("n2", new NodeCapacity(8_000, 8_000));
    }

    [Fact]
    public void A_component_without_data_has_no_summary() => Assert.Equal("", Summary("web"));

    [Fact]
    public void One_instance_without_a_copy_is_not_hidden_by_the_others()
    {
        _backups["db/0"] = NowMs - 600_000;
        Assert.Equal("NO COPY", Summary());

        _backups["db/1"] = NowMs - 10_800_000;
        Assert.Equal("backup 3 h (untested)", Summary());

        _backups[TestedRestores.KeyOf(new InstanceId("db", 0))] = NowMs - 300_000;
        Assert.Equal("backup 3 h (tested 5 min ago)", Summary());
    }

    [Fact]
    public void Only_a_standby_that_could_take_over_counts()
    {
        _world.Change(new InstanceId("db", 0), db => db with { Standby = _world.Node("n2").Id });
        _world.Change(new InstanceId("db", 1), db => db with { Standby = _world.Node("n2").Id });
        Assert.Equal("standby of unknown age", Summary());

        _reported.Standbys["db/0"] = new Standby { MomentMs = NowMs - 10_000 };
        _reported.Standbys["db/1"] = new Standby { MomentMs = NowMs - 40_000, Replaced = true };
        Assert.Equal("NO COPY", Summary());

        _reported.Standbys["db/1"].Replaced = false;
        Assert.Equal("standby 40 s", Summary());

        _world.SetState("n2", NodeState.Dead);
        Assert.Equal("NO COPY; the standby's node does not answer", Summary());
    }

    private string Summary(string component = "db")
    {
        var state = _world.State with { Backups = _world.State.Backups.SetItems(_backups) };
        var safety = DataSafetyMessages.Create(
            state,
            component,
            new MachineLoss(state, [_world.Node("n2").Id]) { Reported = _reported }
        );
        return DataSafetyText.Summary(safety, DateTimeOffset.FromUnixTimeMilliseconds(NowMs));
    }
}
