using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>R14: what a node does with the new version of a compose project's service.</summary>
public sealed class UpgradeTrialTests
{
    private const int MinuteMs = 60_000;

    private static readonly InstanceId WebId = Make.Core0 with { Part = "web" };

    private static readonly PartSpec Web = new()
    {
        Name = "web",
        Count = 1,
        Command = [],
        Driver = Driver.Container,
        Image = new ImageSpec("web", $"sha256:{new string('a', 64)}", ["/data"]),
        Folders = new Dictionary<string, string> { ["/data"] = "data" },
        Restart = RestartPolicy.Default with { Unhealthy = false },
    };

    private static readonly PartSpec Checked = Web with
    {
        Checks = [new CheckSpec("check", CheckKind.Command, "", "", ["true"], 1_000, 1_000, 3, 1, 0)],
    };

    private static readonly PartSpec Database = Web with { Name = "db" };

    private static readonly ComponentSpec Project = Make.Spec("core") with
    {
        Command = [],
        Parts = [Web, Database],
        Ports = [new PortSpec("queue", 5672) { Part = "web", Inside = 8000 }],
    };

    private readonly World _world = new();

    private InstanceStatus Recorded => _world.State().Recorded[WebId].Parent!;

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_version_that_writes_or_computes_is_not_unhealthy_until_it_has_been_idle(bool writes, bool computes)
    {
        Deploy();
        Update(Checked);
        _world.IsWriting = writes;
        _world.CpuMsOf = run => computes ? _world.Now - run.StartedBootMs : 0;
        FailChecks();

        _world.RunFor(10 * MinuteMs);
        Assert.Equal((InstanceState.Starting, StatusReason.Working), (Recorded.State, Recorded.Reason));

        (_world.IsWriting, _world.CpuMsOf) = (false, _ => 0);
        _world.RunFor(MinuteMs + 10_000);
        Assert.Equal((InstanceState.Unhealthy, StatusReason.None), (Recorded.State, Recorded.Reason));
    }

    [Fact]
    public void A_version_that_is_only_connected_waits_for_its_deadline()
    {
        Deploy();
        Update(Checked);
        _world.IsConnected = true;
        FailChecks();
        _world.RunFor(3 * MinuteMs);

        Assert.Equal((InstanceState.Starting, StatusReason.None), (Recorded.State, Recorded.Reason));
    }

    [Fact]
    public void A_version_that_has_been_healthy_fails_at_once()
    {
        Deploy();
        Update(Checked);
        _world.IsWriting = true;
        _world.Deliver(new AgentEvent.HealthChanged(WebId, _world.Run(WebId)!.Run, true, ""));
        FailChecks();
        _world.RunFor(2_000);

        Assert.Equal((InstanceState.Unhealthy, StatusReason.None), (Recorded.State, Recorded.Reason));
    }

    [Fact]
    public void An_engine_that_answers_late_does_not_fail_the_version()
    {
        Deploy();
        _world.StartsLate = true;
        Update(Web);
        _world.FreezeEngine(WebId);
        _world.RunFor(25_000);

        Assert.Equal((InstanceState.Starting, "web: the engine does not answer"), (Recorded.State, Recorded.Detail));
    }

    [Fact]
    public void A_service_is_healthy_only_when_it_listens_on_its_published_port_again()
    {
        _world.OtherPortsOf = run => run is { Instance.Part: "web", SpecVersion: 1 } ? [8000, 9100] : [];
        Deploy();
        Assert.Equal("web:8000", _world.Assignments[Make.Core0].KnownPorts.Text);

        Update(Web);
        _world.RunFor(30_000);
        Assert.Equal((InstanceState.Starting, "web: does not listen on port 8000 yet"), (Recorded.State, Recorded.Detail));
        _world.RunFor(5 * MinuteMs);
        Assert.Equal(InstanceState.Unhealthy, Recorded.State);

        _world.OtherPortsOf = _ => [8000];
        _world.RunFor(3_000);
        Assert.Equal(InstanceState.Healthy, Recorded.State);
    }

    [Fact]
    public void Data_counts_as_untouched_only_while_the_services_at_risk_are_stopped()
    {
        Deploy();
        var database = _world.Run(Make.Core0 with { Part = "db" });
        Update(Web);
        Inspect();
        _world.RunFor(MinuteMs);

        Assert.Equal(StatusReason.DataUntouched, Recorded.Reason);
        Assert.Equal([database!], _world.Alive);
    }

    [Fact]
    public void A_service_that_has_touched_data_is_not_stopped()
    {
        Deploy();
        Update(Web);
        var run = _world.Run(WebId);
        _world.DataUse = () => "web has written";
        Inspect();
        _world.RunFor(3_000);

        Assert.Equal((StatusReason.DataTouched, "web has written", run), (Recorded.Reason, Recorded.Detail, _world.Run(WebId)));
    }

    [Fact]
    public void A_write_during_the_stop_is_found_and_the_service_starts_again_when_it_is_kept()
    {
        Deploy();
        Update(Web);
        _world.DataUse = () => _world.Run(WebId) is null ? "web has written" : null;
        Inspect();
        _world.RunFor(MinuteMs);
        Assert.Equal((StatusReason.DataTouched, null), (Recorded.Reason, _world.Run(WebId)));

        SetTrial(inspectionIndex: 0);
        _world.RunFor(3_000);
        Assert.Equal((InstanceState.Healthy, StatusReason.None), (Recorded.State, Recorded.Reason));
    }

    [Fact]
    public void A_restarted_daemon_starts_nothing_until_the_leader_has_decided()
    {
        Deploy();
        Update(Web);
        Inspect();
        _world.RunFor(3_000);

        // The leader may already be rolling back on the earlier answer.
        _world.DataUse = () => "unknown";
        _world.RestartDaemon();
        _world.RunFor(MinuteMs);

        Assert.Equal((StatusReason.DataTouched, null), (Recorded.Reason, _world.Run(WebId)));
    }

    [Fact]
    public void The_restore_point_is_taken_once_between_the_old_version_and_the_new_one()
    {
        Deploy();
        var running = new List<string>();
        _world.TakePoint = request =>
        {
            running.AddRange(_world.Alive.Select(run => run.Instance.Part));
            Assert.Equal(["db"], request.Running.Select(item => item.Program!.Service));
            return new AgentEvent.RestorePointTaken(request.Instance, 1) { Point = new RestorePoint(1, new("n"), 4711) };
        };
        Update(Web);
        Update(Web with { Environment = new Dictionary<string, string> { ["A"] = "b" } }, version: 3);

        Assert.Equal(["db"], running);
        Assert.Equal((3, 4711), (_world.Run(WebId)!.SpecVersion, _world.Assignments[Make.Core0].Rollback.Copy!.SnapshotTimeMs));
    }

    [Fact]
    public void No_new_process_starts_if_the_promised_point_is_lost()
    {
        Deploy();
        _world.TakePoint = request => new AgentEvent.RestorePointTaken(request.Instance, 1) { Error = "the disk is full" };
        Update(Web);

        Assert.Equal((InstanceState.Failed, null), (Recorded.State, _world.Run(WebId)));
    }

    [Fact]
    public void Data_counts_as_returnable_only_while_all_services_are_stopped()
    {
        Deploy();
        Update(Web);
        (_world.DataUse, _world.CanReturn) = (() => "web has written", () => true);
        Inspect();
        _world.RunFor(MinuteMs);

        Assert.Equal(StatusReason.DataReturnable, Recorded.Reason);
        Assert.Empty(_world.Alive);
    }

    [Fact]
    public void Speech_during_the_stop_is_found_and_all_services_start_again_when_the_version_is_kept()
    {
        Deploy();
        Update(Web);
        (_world.DataUse, _world.CanReturn) = (() => "web has written", () => _world.Alive.Any());
        Inspect();
        _world.RunFor(MinuteMs);
        Assert.Equal(StatusReason.DataTouched, Recorded.Reason);

        SetTrial(inspectionIndex: 0);
        _world.RunFor(3_000);
        Assert.Equal((InstanceState.Healthy, 2), (Recorded.State, _world.Alive.Count()));
    }

    private void FailChecks() =>
        _world.Deliver(new AgentEvent.HealthChanged(WebId, _world.Run(WebId)!.Run, false, "check failed"));

    private void Inspect() => SetTrial(++_world.Applied);

    private void SetTrial(long inspectionIndex)
    {
        _world.Trials = _world.Trials.SetItem(
            Make.Core0,
            new UpgradeTrial(1, 0, ["web"], inspectionIndex) { NeedsRestorePoint = true }
        );
        _world.Apply();
    }

    private void Update(PartSpec web, long version = 2)
    {
        SetTrial(inspectionIndex: 0);
        _world.Assign(Make.Core0, (old, _) =>
            old! with
            {
                Spec = Project with { Parts = [web with { Command = ["new"] }, Database] },
                SpecVersion = version,
                RunVersion = version,
                Unchanged = new Dictionary<string, long> { ["db"] = 1 },
            }
        );
        _world.RunFor(3_000);
    }

    private void Deploy()
    {
        var ports = new Dictionary<string, int> { ["queue"] = 5672 };
        _world.Assign(Make.Core0, (_, index) => Make.Assignment(Make.Core0, index, Project) with { Ports = ports });
        _world.RunFor(20_000);
    }
}
