using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>A node's decisions while it converts the data of PostgreSQL.</summary>
public sealed class ConversionTests
{
    private static readonly InstanceId DatabaseId = Make.Core0 with { Part = "db" };

    private static readonly PartSpec Database = new()
    {
        Name = "db",
        Count = 1,
        Command = [],
        Driver = Driver.Container,
        Image = new ImageSpec("postgres:17", $"sha256:{new string('a', 64)}", ["/var/lib/postgresql/data"]),
    };

    private readonly World _world = new() { ConversionResult = instance => new AgentEvent.Converting(instance, "loading") };

    private InstanceStatus Recorded => _world.State().Recorded[DatabaseId].Parent!;

    [Fact]
    public void A_conversion_counts_as_work_until_its_database_starts()
    {
        Assign(wanted: true);
        Assert.Equal(
            (InstanceState.Starting, StatusReason.Working, "db: loading"),
            (Recorded.State, Recorded.Reason, Recorded.Detail)
        );

        End(error: null);
        Assert.Equal((InstanceState.Healthy, StatusReason.None), (Recorded.State, Recorded.Reason));
    }

    [Fact]
    public void A_failed_conversion_fails_the_version()
    {
        Assign(wanted: true);
        End("no space");
        Assert.Equal((InstanceState.Failed, StatusReason.GivenUp), (Recorded.State, Recorded.Reason));
    }

    [Fact]
    public void An_instance_has_not_stopped_while_its_conversion_uses_the_data()
    {
        Assign(wanted: true);
        Assign(wanted: false);
        Assert.Equal(InstanceState.Starting, Recorded.State);

        End("cancelled");
        Assert.Equal(InstanceState.Stopped, Recorded.State);
    }

    private void Assign(bool wanted)
    {
        var spec = Make.Spec("core") with { Command = [], Parts = [Database] };
        _world.Assign(Make.Core0, (old, index) =>
            (old ?? Make.Assignment(Make.Core0, index, spec)) with
            {
                Wanted = wanted,
                Changed = new(index),
            }
        );
        _world.RunFor(600_000);
    }

    private void End(string? error)
    {
        _world.Deliver(new AgentEvent.Converted(DatabaseId, error));
        _world.RunFor(5_000);
    }
}
