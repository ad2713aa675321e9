using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Commands;

/// <summary>Invariant 22: everything that pryvd creates has an owner and a bound.</summary>
public sealed class GrowthTests
{
    private const string Page = "docs/contributing/ownership.md";

    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(nodes: 1).WithLatestVersion();

    [Fact]
    public void Every_table_has_an_owner_and_a_bound()
    {
        var described = File.ReadLines(Path.Combine(Repository.Root, Page))
            .SkipWhile(line => line != "## Tables")
            .Skip(1)
            .TakeWhile(line => !line.StartsWith('#'))
            .Select(line => line.Split('|', StringSplitOptions.TrimEntries))
            .Where(cells => cells is ["", ['`', ..], not "", not "", ""])
            .SelectMany(cells => cells[1].Split(", "));

        Assert.Equal(Tables.All.Select(table => $"`{table.Name}`").Order(), described.Order());
    }

    [Theory]
    [InlineData(1, "stopped", false)]
    [InlineData(1, "gave_up", true)]
    [InlineData(60, "stopped", true)]
    public void Only_frequent_runs_that_succeed_emit_no_events(int minutes, string outcome, bool hasEvents)
    {
        var job = ComponentCommandBuilder.Spec("job") with
        {
            Schedule = new ScheduleSpec("* * * * *", "UTC"),
            Checks = [RunOnce.Check],
        };
        var (now, events) = (Make.StartMs, 0L);
        Apply(ComponentCommandBuilder.Put(job));
        Decide("place", "n1");
        for (var run = 0; run < 4; run++)
        {
            (now, events) = (now + (minutes * 60_000L), _records.EventCount);
            Decide("start");
            Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("job", 0), "starting"));
            var ended = ComponentCommandBuilder.Status("id1", _records.Assigned("job", 0), outcome, "ended");
            ended.RecordStatuses.Nodes[0].Statuses[0].Note = outcome == "stopped" ? "done" : "";
            Apply(ended);
            Decide("stop");
        }

        Assert.Equal((4, hasEvents), (_records.Assigned("job", 0).Runs.Count, _records.EventCount > events));

        void Apply(CommandEnvelope command) => Assert.Equal("ok", _records.Apply(command.At(now)).Code);
        void Decide(string action, string node = "") =>
            Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, action, "job", 0, node)));
    }

    [Fact]
    public void The_name_of_a_former_node_ends_with_its_record()
    {
        for (var number = 0; number <= Limits.RemovedNodes; number++)
        {
            var node = Make.Node($"m{number}", $"m-id{number}", "", 2);
            (node.CommandVersion, node.Certificate.Serial) = (CommandVersions.Known, $"d{number:x4}");
            _records.Apply(Make.Token($"t{number}", "observer"));
            Assert.Equal("", _records.Apply(Make.Admit($"t{number}", node)).Message);
            Assert.Equal("ok", _records.Apply(Make.Dismiss(node.Id)).Code);
        }

        Assert.Equal(1 + Limits.RemovedNodes, _records.State.Commissioned.Count);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void At_the_limit_a_new_name_replaces_an_unused_one()
    {
        for (var number = 0; number < Limits.CommissionedNames; number++)
        {
            var commission = Make.Envelope(envelope => envelope.CommissionNode = new CommissionNode { Name = $"p{number}" });
            Assert.Equal("ok", _records.Apply(commission).Code);
        }

        Assert.Equal(Limits.CommissionedNames, _records.State.Commissioned.Count);
        Assert.Contains("n1", _records.State.Commissioned.Keys);
    }
}
