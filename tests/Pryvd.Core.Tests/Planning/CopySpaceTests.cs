using System.Collections.Immutable;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>Mirrored instances run on "home". The node "first" is chosen before "second" if space does not matter.</summary>
public sealed class CopySpaceTests
{
    private const long Gibibyte = 1L << 30;
    private const long Inodes = 1_000_000;

    private static readonly InstanceId Db = new("db", 0);
    private static readonly InstanceId Other = new("other", 0);
    private readonly PlanWorld _world = new();

    public CopySpaceTests()
    {
        _world.AddNode("home", new NodeCapacity(16_000, 16_000));
        foreach (var instance in new[] { Db, Other })
        {
            var spec = TestSpec.Create(instance.Component, 1, HomePolicy.Wait);
            _world.PutComponent(spec with { StandbyMs = Standbys.Continuous });
        }

        _world.Settle();
        _world.AddNode("first", new NodeCapacity(8_000, 8_000));
        _world.AddNode("second", new NodeCapacity(4_000, 4_000));
        SetDisk("home", freeGibibytes: 20);
        Store("home", Db, gibibytes: 30);
        Store("home", Other, gibibytes: 0);
        SetDisk("first", freeGibibytes: 50);
        SetDisk("second", freeGibibytes: 50);
    }

    private Assignment Assignment => _world.State.Running.Assignments.Find(Db)!;

    [Theory]
    [InlineData(33, Inodes, "first")]
    [InlineData(32, Inodes, "second")]
    [InlineData(50, 20_000, "second")]
    public void A_standby_and_a_move_go_where_the_bytes_and_the_inodes_fit(int freeGibibytes, long freeInodes, string expected)
    {
        SetDisk("first", freeGibibytes, freeInodes);

        Assert.Equal(expected, Chosen(Db));
        Assert.Equal(expected, Destinations.Choose(_world.Input, Assignment, null).Node?.Name);
    }

    [Fact]
    public void No_copy_starts_if_it_fits_nowhere_and_the_plan_says_why()
    {
        SetDisk("first", freeGibibytes: 10);
        SetDisk("second", freeGibibytes: 50, freeInodes: 20_000);

        Assert.Null(Chosen(Db));
        Assert.Equal(Db, Assert.Single(Planner.Plan(_world.Input).BlockedStandbys).Instance);
        const string reason = "first has room for 7.5 GiB, and needs 30 GiB; second has inodes for 7500 files, and needs 10000";
        Assert.Contains(reason, StandbyPlanner.Explain(new PlanBuilder(_world.Input), Assignment), StringComparison.Ordinal);
        Assert.Contains(reason, Destinations.Choose(_world.Input, Assignment, null).Error, StringComparison.Ordinal);
    }

    [Fact]
    public void The_node_that_lacks_the_least_wins_and_needs_only_that_space()
    {
        SetDisk("second", freeGibibytes: 5);
        Store("second", Db, gibibytes: 29);

        Assert.Equal("second", Chosen(Db));
    }

    [Fact]
    public void Two_copies_do_not_count_on_the_same_space()
    {
        Store("home", Other, gibibytes: 30);
        SetDisk("second", freeGibibytes: 10);
        Assert.Equal(("first", null), (Chosen(Db), Chosen(Other)));

        _world.Apply(Planner.Plan(_world.Input));
        Assert.Null(Chosen(Other));
    }

    [Theory]
    [InlineData(50, null)]
    [InlineData(90, "first")]
    public void Data_that_is_not_measured_yet_waits_unless_its_whole_disk_would_fit(int freeGibibytes, string? expected)
    {
        SetDisk("home", freeGibibytes: 20);
        SetDisk("first", freeGibibytes);
        SetDisk("second", freeGibibytes: 100);

        Assert.Equal(expected, Chosen(Db));
        Assert.Empty(Planner.Plan(_world.Input).BlockedStandbys);
    }

    [Theory]
    [InlineData(false, 50, "second")]
    [InlineData(true, 50, null)]
    [InlineData(true, 70, "second")]
    public void A_standby_that_has_filled_its_node_moves_only_where_it_can_double(bool hasGrown, int free, string? expected)
    {
        _world.Change(Db, assignment => assignment with { Standby = _world.Node("first").Id });
        _world.Standbys[Db] = new StandbyCopy(5_000, 0, "") { IsFull = true };
        Store("first", Db, gibibytes: 30, hasGrown);
        SetDisk("second", free);

        Assert.Equal(expected, Chosen(Db));
    }

    [Theory]
    [InlineData(true, "first")]
    [InlineData(false, null)]
    public void A_move_to_the_standby_needs_space_only_if_it_is_behind(bool isInSync, string? expected)
    {
        var history = new DataHistory { Sync = new StandbySync(Epoch: 1, Stream: 7, isInSync) };
        _world.Change(Db, assignment => assignment with { Standby = _world.Node("first").Id, History = history });
        SetDisk("first", freeGibibytes: 5);
        Store("first", Db, gibibytes: 30);
        _world.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(expected, Destinations.Choose(_world.Input, Assignment, _world.Node("first").Id).Node?.Name);
    }

    private void SetDisk(string node, int freeGibibytes, long freeInodes = Inodes) =>
        _world.Space[node] = new NodeSpace(
            new DiskSpace(100 * Gibibyte, freeGibibytes * Gibibyte, Inodes, freeInodes),
            ImmutableDictionary<InstanceId, StoredData>.Empty
        );

    private void Store(string node, InstanceId instance, int gibibytes, bool hasGrown = false)
    {
        var stored = new StoredData(new DataSize(gibibytes * Gibibyte, gibibytes > 0 ? 10_000 : 0), hasGrown);
        _world.Space[node] = _world.Space[node] with { Data = _world.Space[node].Data.SetItem(instance, stored) };
    }

    private string? Chosen(InstanceId instance)
    {
        _world.Advance(TimeSpan.FromSeconds(1));
        var plan = Planner.Plan(_world.Input);
        Assert.Empty(PlanValidator.Validate(_world.Input, plan));
        return plan
            .Decisions.Where(decision => decision.Instance == instance)
            .Select(decision => _world.Input.NameOf(decision.Node))
            .SingleOrDefault();
    }
}
