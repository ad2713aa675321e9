using Pryv.Internal.V1;
using Pryvd.Alerts;
using Pryvd.Api;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>Invariant 11 for a project that release 0.5 accepted with replicas, although nothing replicates its volume.</summary>
public sealed class MissingReplicationTests
{
    private static readonly InstanceId First = new("shop", 0);
    private static readonly InstanceId Second = new("shop", 0, 1);

    private static readonly ComponentSpec Shop = new()
    {
        Name = "shop",
        Count = 1,
        Replicas = 2,
        Command = [],
        Driver = Driver.Container,
        Artifact = new ArtifactRef(new string('a', 64), 1, ArtifactFormat.Image, "image.tar"),
        Image = new ImageSpec("db", $"sha256:{new string('a', 64)}", ["/data"]),
    };

    private readonly ComponentRun _run = new(1, 3, drift: 0, isCalm: true) { StepMs = 20 };

    public MissingReplicationTests()
    {
        _run.RaiseVersion();
        _run.Put(Shop);
        _run.Advance(15_000);
        Assert.Single(_run.Running(Second));
    }

    private ClusterState State => _run.State.Newest;

    private InstanceId Primary => State.Running.Assignments.PrimaryOf(First)!.Instance;

    private IEnumerable<Notice> Alerts => DataProtectionAlerts.From(State, _run.NowMs, new NodeDowntime(State, _ => []));

    [Fact]
    public void A_critical_alert_lasts_until_the_project_has_a_standby_instead()
    {
        Assert.Contains(Alerts, alert => alert.Code == AlertCode.ReplicaMissing && alert.IsCritical);
        Assert.Equal("none", DataSafetyMessages.Create(State, Shop.Name, new(State, []))!.Copy);
        var home = _run.Running(First).Single();

        _run.Put(Shop with { Replicas = 1, Home = HomePolicy.Standby });
        _run.Advance(60_000);

        Assert.Empty(Alerts);
        Assert.Equal(home, _run.Running(First).Single());
    }

    [Fact]
    public void The_follower_does_not_replace_a_dead_primary()
    {
        _run.Running(First).Single().CutPower();
        _run.Advance(200_000);

        Assert.Equal(First, Primary);
    }

    [Fact]
    public void A_drain_starts_no_switchover()
    {
        _run.SetState(_run.Running(First).Single(), NodeState.Ready, NodeState.Draining);
        _run.Advance(30_000);

        Assert.Empty(State.Jobs);
    }

    [Fact]
    public void Only_an_accepted_loss_changes_the_primary()
    {
        SwitchOver(acceptsLoss: false);
        Assert.Equal(First, Primary);

        SwitchOver(acceptsLoss: true);
        Assert.Equal(Second, Primary);

        _run.Put(Shop with { Replicas = 1, Home = HomePolicy.Standby });
        _run.Advance(120_000);
        Assert.Equal(Second, Primary);

        SwitchOver(acceptsLoss: true);
        Assert.Equal(InstanceRole.Alone, Assert.Single(State.Running.Assignments.All).Role);
    }

    private void SwitchOver(bool acceptsLoss)
    {
        var job = SwitchoverJob.Create(Primary, [Primary == First ? Second : First], to: null, acceptsLoss);
        _run.Commit(new CommandEnvelope { Cause = "test", PutJob = JobRecords.ToProto(new JobChange(job, [])) });
        _run.Advance(40_000);
    }
}
