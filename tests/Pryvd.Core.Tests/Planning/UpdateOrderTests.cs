using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>Which compose services start first, which updates the plan warns about, and what an update waits for.</summary>
public sealed class UpdateOrderTests
{
    private static readonly PartSpec Web = new()
    {
        Name = "web",
        Count = 1,
        Command = ["serve"],
        Image = new ImageSpec("web:1", "sha256:1", [ImageSpec.DefaultData]),
    };

    private readonly PlanWorld _world = new();

    public UpdateOrderTests() => _world.AddNode("n1", new NodeCapacity(4_000, 8_000));

    [Fact]
    public void A_new_service_stops_first_unless_it_runs_several_times_and_a_deployed_one_keeps_its_order()
    {
        Assert.False(StartsFirst(Web));
        var first = UpdateOrders.WithComposeDefaults(Project(Web with { Nodes = 3 }), current: null);
        Assert.True(first.Parts[0].StartsFirst);
        Assert.True(StartsFirst(Web, current: first));
        Assert.False(StartsFirst(Web, current: Project(Web)));
        Assert.True(StartsFirst(Web with { UpdateOrder = UpdateOrder.StartFirst }, current: Project(Web)));
        Assert.False(StartsFirst(Web with { UpdateOrder = UpdateOrder.StopFirst }, current: first));
        Assert.False(
            StartsFirst(Web with { Folders = new Dictionary<string, string> { ["/uploads"] = "uploads" } }, current: first)
        );
        Assert.False(UpdateOrders.WithComposeDefaults(Project(Web) with { Routes = [] }, first).Parts[0].StartsFirst);
    }

    [Fact]
    public void The_plan_names_the_key_if_an_update_leaves_a_route_empty()
    {
        Run(Project(Web));
        var changed = Web with { Command = ["new"] };

        Assert.Contains("update_order: start_first", Assert.Single(Gaps(Project(changed))), StringComparison.Ordinal);
        Assert.Empty(Gaps(Project(changed with { UpdateOrder = UpdateOrder.StartFirst })));
        Assert.Empty(Gaps(Project(Web) with { Priority = 70 }));
    }

    [Fact]
    public void The_plan_does_not_suggest_two_versions_on_one_volume()
    {
        var writer = Web with { Folders = new Dictionary<string, string> { ["/uploads"] = "uploads" } };
        Run(Project(writer));

        Assert.DoesNotContain(
            "start_first",
            Assert.Single(Gaps(Project(writer with { Command = ["new"] }))),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_start_first_part_gets_a_spare_port_although_its_port_is_fixed()
    {
        _world.PutComponent(Project(Web with { UpdateOrder = UpdateOrder.StartFirst }));
        var plan = Planner.Plan(_world.Input);

        Assert.Empty(PlanValidator.Validate(_world.Input, plan));
        Assert.Equal([8000, 20_000], Assert.Single(plan.Decisions).Ports.Values);
    }

    [Fact]
    public void The_leader_keeps_planning_while_the_only_instance_is_verified()
    {
        var verify = new CheckSpec("verify", CheckKind.Command, "", "", ["test"], 1_000, 1_000, 1, 1, 0);
        var spec = TestSpec.Create("core", 1) with { Update = UpdatePolicy.Default with { HealthyForMs = 0, Verify = verify } };
        Run(spec);
        _world.PutComponent(spec with { Command = ["new"] });
        _world.Apply(Planner.Plan(_world.Input));
        _world.ConvergeInstances();
        _world.Apply(Planner.Plan(_world.Input));

        Assert.True(Planner.Plan(_world.Input) is { IsEmpty: true, IsWatching: true });
    }

    [Fact]
    public void The_deadline_counts_from_the_end_of_the_previous_version()
    {
        const int minute = 60_000;
        var spec = TestSpec.Create("core", 1) with { Stop = StopPolicy.Default with { GraceMs = 30 * minute } };
        Run(spec);
        var (running, old) = (_world.State.Running, _world.State.Running.Assignments.All.Single());
        var updated = old with { RunVersion = 2, VersionAssignedMs = minute };
        bool IsLate(long version, int since, int now)
        {
            var status = running.StatusOf(old)! with
            {
                State = InstanceState.Starting,
                SpecVersion = version,
                SinceMs = since * minute,
            };
            var state = _world.State with
            {
                Running = running with { Statuses = running.Statuses.SetItem(old.Instance, status) },
            };
            return UpdateDeadline.HasPassed(state, now * minute, spec, updated);
        }

        Assert.False(IsLate(version: 1, since: 1, now: 29));
        Assert.False(IsLate(version: 2, since: 29, now: 33));
        Assert.True(IsLate(version: 2, since: 29, now: 35));
        Assert.True(IsLate(version: 2, since: 1, now: 7));
        Assert.True(IsLate(version: 2, since: 37, now: 37));
    }

    private static ComponentSpec Project(PartSpec web) =>
        TestSpec.Create("shop", 1, HomePolicy.Move) with
        {
            Parts = [web],
            Ports = [new PortSpec("web", 8000) { Part = "web", Inside = 8000 }],
            Routes = [new RouteSpec("shop.example", "web")],
        };

    private static bool StartsFirst(PartSpec web, ComponentSpec? current = null) =>
        UpdateOrders.WithComposeDefaults(Project(web), current).Parts[0].StartsFirst;

    private IEnumerable<string> Gaps(ComponentSpec spec) => UpdateOrders.FindGaps(_world.State.Running, spec);

    private void Run(ComponentSpec spec)
    {
        _world.PutComponent(spec);
        _world.Settle();
    }
}
