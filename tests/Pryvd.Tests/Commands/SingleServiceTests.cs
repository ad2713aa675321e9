using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Model.Rows;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Commands;

/// <summary>Stopping, starting and updating some services of a project.</summary>
public sealed class SingleServiceTests
{
    private static readonly string Newer = ShopCluster.File.Replace("image: web", "image: newer", StringComparison.Ordinal);

    private readonly ShopCluster _cluster = new();

    public SingleServiceTests() => _cluster.Deploy(ShopCluster.File);

    private Assignment Instance => _cluster.State.Running.Assignments.ForComponent("shop").Single();

    private Assignment Web => PartAssignments.For(Instance).Single();

    [Fact]
    public void Stopped_services_survive_an_update_and_a_restart_of_the_project()
    {
        Change(new ChangeParts { Stop = { "web", "db" } });
        _cluster.Deploy(Newer);
        Apply(new ChangeComponent { Name = "shop", Stopped = true });
        Apply(new ChangeComponent { Name = "shop", Stopped = false });
        _cluster.Settle();

        Assert.True(Web is { Wanted: false, IsStoppedPart: true });
        Assert.All(_cluster.Replicas, replica => Assert.False(replica.Wanted));
        var row = System.Text.Encoding.UTF8.GetString(AssignmentRow.Write(Instance));
        Assert.Equal(["db", "web"], AssignmentRow.Read("shop/0", row, (_, _) => Instance.Spec).StoppedParts);
    }

    [Fact]
    public void A_service_that_starts_with_an_update_never_runs_its_old_image()
    {
        Change(new ChangeParts { Stop = { "web" } });
        var update = ComponentCommandBuilder.Put(_cluster.Read(Newer));
        update.PutComponent.ChangeParts = new ChangeParts { Component = "shop", Start = { "web" } };
        Assert.Equal("ok", _cluster.Apply(update).Code);
        Assert.False(Web.Wanted);

        _cluster.Settle();
        Assert.Equal((true, "newer"), (Web.Wanted, Web.Spec.Image!.Name));
    }

    [Fact]
    public void Starting_one_service_of_a_stopped_project_leaves_the_others_stopped()
    {
        Apply(new ChangeComponent { Name = "shop", Stopped = true });
        _cluster.Settle();
        Change(new ChangeParts { Start = { "db" }, Activate = true });
        _cluster.Settle();

        Assert.True(Web.IsStoppedPart);
        Assert.True(_cluster.Primary.Wanted);
    }

    [Fact]
    public void Keeping_the_only_changed_service_changes_nothing()
    {
        var running = _cluster.State.Running;
        var merged = KeptServices.Apply(_cluster.Read(Newer).WithAllParts(), Instance.Spec, ["web"]);

        Assert.Equal(running.Components["shop"].SpecJson, SpecJson.Write(SeparateParts.Split(running, merged)));
    }

    [Fact]
    public void A_one_off_container_ends_when_its_instance_stops_or_moves()
    {
        var oneOff = OneOffs.Create(Instance, Instance.Spec.Parts[0], OneOffs.Names[0], sequence: 1);
        _cluster.Deploy(Newer);

        Assert.True(OneOffs.Fits(oneOff, Instance));
        Assert.False(OneOffs.Fits(oneOff, Instance with { Wanted = false }));
        Assert.False(OneOffs.Fits(oneOff, Instance with { Generation = Instance.Generation + 1 }));
    }

    private void Change(ChangeParts parts) =>
        Apply(
            new ChangeComponent
            {
                Name = "shop",
                Parts = new ChangeParts(parts) { Component = "shop" },
            }
        );

    private void Apply(ChangeComponent command) =>
        Assert.Equal("ok", _cluster.Apply(Make.Envelope(envelope => envelope.ChangeComponent = command)).Code);
}
