using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Tests.Commands;

/// <summary>O1, M10: tests how machines listed by discovery sources are recorded and commissioned.</summary>
public sealed class MachineCommandTests
{
    private const string Source = """{"file": "/etc/pryvd/machines"}""";

    private readonly MemoryRecords records = new();

    public MachineCommandTests()
    {
        var bootstrap = Make.Bootstrap();
        bootstrap.BootstrapCluster.ClusterVersion = FeatureVersions.SettingGroups;
        Ok(bootstrap);
        Ok(Make.Set("cluster", "pryvd.discovery.hosts", Source));
    }

    [Fact]
    public void One_event_reports_all_new_machines()
    {
        Ok(
            Record(
                "",
                [.. Enumerable.Range(0, MachineSource.MaxMachines).Select(number => new MachineRecord { Name = $"m{number}" })]
            )
        );
        Assert.Equal(("source.found", "source/hosts"), (records.LastEvent.Kind, records.LastEvent.Subject.ToString()));
        Assert.Contains("\"count\":5000", records.LastEvent.New.ToString(), StringComparison.Ordinal);

        var before = records.EventCount;
        Ok(Record("it is silent", new MachineRecord { Name = "m1", MissingMs = 7 }, new MachineRecord { Name = "m2" }));
        Assert.Equal(["source.problem", "source.missing"], records.Events.Skip((int)before).Select(item => item.Kind));

        Ok(
            Record(
                "it is silent in another way",
                new MachineRecord { Name = "m1", MissingMs = 7 },
                new MachineRecord { Name = "m2" }
            )
        );
        Assert.Equal(before + 2, records.EventCount);
        Assert.Equal("it is silent in another way", records.State.Sources["hosts"].Error);
    }

    [Fact]
    public void The_row_of_a_source_round_trips()
    {
        Ok(
            Record(
                "odd \"line\"",
                new MachineRecord
                {
                    Name = "m1",
                    Address = "10.0.0.1",
                    Tags = { ["disk"] = "ssd" },
                    MissingMs = 7,
                },
                new MachineRecord { Name = "m2" }
            )
        );

        var row = Assert.Single(records.Rows[Tables.MachineSources]);
        var read = MachineSourceRow.Read(row.Key, System.Text.Encoding.UTF8.GetString(row.Value));
        Assert.True(read.HasSameContent(records.State.Sources["hosts"]));
        Assert.Equal(new Machine("m1", "10.0.0.1", TagSet.From([KeyValuePair.Create("disk", "ssd")]), 7), read.Machines["m1"]);

        Ok(Make.Envelope(envelope => envelope.RecordSource = new RecordSource { Name = "hosts", Removed = true }));
        Assert.Empty(records.Rows[Tables.MachineSources]);
        Assert.Empty(records.State.Sources);
    }

    [Fact]
    public void A_discovered_machine_gets_the_tags_of_its_source_when_it_is_commissioned_and_its_history_begins_there()
    {
        Ok(Record("", new MachineRecord { Name = "n2", Tags = { ["disk"] = "ssd", ["rack"] = "r1" } }));
        Ok(
            Make.Envelope(envelope =>
                envelope.CommissionNode = new CommissionNode
                {
                    Name = "n2",
                    Group = "db",
                    Tags = { ["rack"] = "r2" },
                }
            )
        );
        Ok(Make.Token("t1"));
        var record = Make.Node("n2", "id2", "2", 2);
        record.CommandVersion = 2;
        Ok(Make.Admit("t1", record));

        var node = records.State.Nodes.FindActive("n2")!;
        Assert.Equal(("db", "ssd", "r2"), (node.Group, node.Tags.Items["disk"], node.Tags.Items["rack"]));
        var first = records.Rows[Tables.NodeHistory].Single(row => row.Key.StartsWith("id2:", StringComparison.Ordinal));
        Assert.Equal(NodeState.Discovered, NodeHistoryRow.Read(first.Key, System.Text.Encoding.UTF8.GetString(first.Value)).From);
    }

    [Fact]
    public void An_invalid_machine_list_is_rejected()
    {
        AssertRejected("is not a valid machine name", Record("", new MachineRecord { Name = "a b" }));
        AssertRejected("a machine twice", Record("", new MachineRecord { Name = "a" }, new MachineRecord { Name = "a" }));
        AssertRejected("at most 500", Record(new string('x', 501)));
        AssertRejected(
            "at most 5000",
            Record("", [.. Enumerable.Range(0, 5_001).Select(number => new MachineRecord { Name = $"m{number}" })])
        );
        Assert.Empty(records.State.Sources);
    }

    [Fact]
    public void The_number_of_sources_is_limited()
    {
        foreach (var number in Enumerable.Range(1, SourceSetting.MaxSources - 1))
        {
            Ok(Make.Set("cluster", $"pryvd.discovery.s{number}", Source));
        }

        AssertRejected("the limit of 32", Make.Set("cluster", "pryvd.discovery.last", Source));
        Assert.Equal(SourceSetting.MaxSources, records.State.Settings.Sources.Count);
    }

    [Theory]
    [InlineData("pryvd.discovery.hosts", Source)]
    [InlineData("pryvd.retire_after_minutes", "60")]
    public void A_log_of_the_first_release_refuses_later_settings(string key, string value)
    {
        var first = new MemoryRecords();
        first.Apply(Make.Bootstrap());

        Assert.Equal(
            $"there is no setting {key}; settings are pryvd.events.max_count, pryvd.events.max_age_hours, pryvd.voters, "
                + "pryvd.members, pryvd.raft.heartbeat_ms, pryvd.raft.election_ms, pryvd.history.max_versions, "
                + "pryvd.dead_timeout_ms, pryvd.ports.first, pryvd.ports.last, pryvd.failover.parallel",
            first.Apply(Make.Set("cluster", key, value)).Message
        );
    }

    [Fact]
    public void A_machine_is_forgotten_with_its_commission_once_its_source_no_longer_lists_it()
    {
        records.WithLatestVersion();
        Ok(Record("", new MachineRecord { Name = "m1" }, new MachineRecord { Name = "m2", MissingMs = 7 }));
        Ok(Make.Envelope(envelope => envelope.CommissionNode = new CommissionNode { Name = "m2" }));
        Assert.Equal(ReplyCodes.Conflict, records.Apply(Forget("m1")).Code);
        Assert.Equal(ReplyCodes.Conflict, records.Apply(Forget("n1")).Code);

        Ok(Forget("m2"));
        Assert.Equal(["m1"], records.State.Machines.Select(found => found.Machine.Name));
        Assert.False(records.State.Commissioned.ContainsKey("m2"));
        Assert.Equal(ReplyCodes.NotFound, records.Apply(Forget("m2")).Code);

        static CommandEnvelope Forget(string name) =>
            Make.Envelope(envelope => envelope.ForgetMachine = new ForgetMachine { Name = name });
    }

    private static CommandEnvelope Record(string error, params MachineRecord[] machines) =>
        Make.Envelope(envelope =>
            envelope.RecordSource = new RecordSource
            {
                Name = "hosts",
                Problem = error,
                Machines = { machines },
            }
        );

    private void Ok(CommandEnvelope envelope)
    {
        var reply = records.Apply(envelope);
        Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
    }

    private void AssertRejected(string reason, CommandEnvelope envelope) =>
        Assert.Contains(reason, records.Apply(envelope).Message, StringComparison.Ordinal);
}
