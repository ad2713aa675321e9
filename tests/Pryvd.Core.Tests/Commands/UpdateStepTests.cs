using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Commands;

/// <summary>
/// R5, R10, O4: tests the steps of an update, both those that the leader decides and those that an operator requests.
/// </summary>
public sealed class UpdateStepTests
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster().WithLatestVersion();

    private long _nowMs = Make.StartMs;

    private Pryvd.Model.Components.Component Core => _records.State.Running.Components["core"];

    [Fact]
    public void A_failed_version_is_rolled_back_with_its_reason_and_recorded_as_failed()
    {
        Updating(UpdatePolicy.Default);
        Assert.Equal(UpdateStage.Rolling, Core.Update.Stage);
        Assert.Empty(Step("roll_back", "core/0 is in a crash loop", to: 1).Refused);

        Assert.Equal(
            (3, 1, new UpdateState(UpdateStage.Returning, false, 2, "core/0 is in a crash loop")),
            (Core.Version, Core.RunVersion, Core.Update)
        );
        Assert.Equal((VersionOutcome.Failed, "core/0 is in a crash loop"), (StoredVersion(2).Outcome, StoredVersion(2).Reason));
        Assert.Equal(
            ("component.rolled_back", "version 2 failed: core/0 is in a crash loop"),
            (_records.LastEvent.Kind, _records.LastEvent.Cause)
        );

        // A rollback cannot itself be rolled back.
        Assert.Single(Step("roll_back", "again", to: 2).Refused);
        Assert.Empty(Step("finish", "all is well").Refused);
        Assert.Equal(
            (UpdateStage.None, 2L, VersionOutcome.Ran),
            (Core.Update.Stage, Core.Update.Failed, StoredVersion(3).Outcome)
        );
    }

    [Fact]
    public void A_step_that_was_decided_from_another_version_is_refused()
    {
        Updating(UpdatePolicy.Default);
        var step = new UpdateStep
        {
            Component = "core",
            Action = "finish",
            Reason = "late",
            ComponentVersion = 1,
        };
        Assert.Single(_records.Apply(Make.Envelope(envelope => envelope.Decide = new Decide { Steps = { step } })).Refused);
        Assert.Single(Step("dance", "no such step").Refused);
        Assert.Single(Step("promote", "there is no canary").Refused);
        Assert.Equal(UpdateStage.Rolling, Core.Update.Stage);
    }

    [Fact]
    public void Operators_can_pause_resume_and_promote_and_a_paused_component_gets_no_new_version()
    {
        Updating(UpdatePolicy.Default with { Canary = 1 });
        Change(change => change.Paused = true);
        Assert.Contains(
            "paused",
            Assert
                .Single(
                    _records
                        .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "update", "core", 0)))
                        .Refused
                )
                .Reason,
            StringComparison.Ordinal
        );
        Change(change => change.Paused = false);
        Assert.Equal("component.resumed", _records.LastEvent.Kind);
        Change(change => change.Promote = true);
        Assert.Equal(UpdateStage.Promoted, Core.Update.Stage);
        Assert.Equal("conflict", _records.Apply(Changing(change => change.Promote = true)).Code);
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "update", "core", 0)))
                .Refused
        );
    }

    [Fact]
    public void Verification_is_requested_from_the_instance_until_the_version_is_promoted()
    {
        Updating(
            UpdatePolicy.Default with
            {
                Verify = new CheckSpec("verify", CheckKind.Command, "", "", ["true"], 1_000, 1_000, 1, 1, 0),
            }
        );
        Assert.Single(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "verify", "core", 0)))
                .Refused
        );
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "update", "core", 0)))
                .Refused
        );
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "verify", "core", 0)))
                .Refused
        );
        Assert.Equal((2, _nowMs), (_records.Assigned("core", 0).Verify, _records.Assigned("core", 0).VersionAssignedMs));
        Assert.Empty(Step("promote", "it was verified").Refused);
        Assert.Equal((0, UpdateStage.Rolling), (_records.Assigned("core", 0).Verify, Core.Update.Stage));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_automatic_rollback_skips_a_version_whose_checks_never_passed(bool hasPolicy)
    {
        var spec = ComponentCommandBuilder.Spec("core", 1, new PortSpec("http", null)) with
        {
            Update = hasPolicy ? UpdatePolicy.Default : null,
        };
        Put(spec);
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "core", 0, "n1")))
                .Refused
        );
        Assert.Empty(_records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), "healthy")).Refused);
        Put(spec with { Checks = [new CheckSpec("http", CheckKind.Http, "http", "/missing", [], 1_000, 1_000, 1, 1, 0)] });
        Put(spec with { Command = ["/bin/new"] });

        Assert.Equal((VersionOutcome.Ran, VersionOutcome.Open), (StoredVersion(1).Outcome, StoredVersion(2).Outcome));
        Assert.Equal(1, _records.State.Running.Versions.LastThatRan(Core)?.Version);
    }

    /// <summary>R14: an unchanged part keeps running, even during a rollback.</summary>
    [Fact]
    public void An_update_names_the_parts_that_it_leaves_alone()
    {
        ComponentSpec Project(string web, string db) =>
            ComponentCommandBuilder.Spec("core", 1) with
            {
                Command = [],
                Parts = [Part("db", db), Part("web", web)],
            };
        static PartSpec Part(string name, string command) =>
            new()
            {
                Name = name,
                Count = 1,
                Command = [command],
            };

        Put(Project("/bin/web", "/bin/db"));
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "core", 0, "n1")))
                .Refused
        );
        Assert.Equal((2, 1), UpdatedTo(Project("/bin/new", "/bin/db")));
        Assert.Equal((2, 3), UpdatedTo(Project("/bin/new", "/bin/db16")));
        var json = System.Text.Encoding.UTF8.GetString(_records.Rows[Pryvd.Model.Rows.Tables.Assignments]["core/0"]);
        var read = Pryvd.Model.Rows.AssignmentRow.Read("core/0", json, (_, _) => Core.Spec);
        Assert.Equal(_records.Assigned("core", 0).Unchanged, read.Unchanged);
        Assert.Equal((4, 4), UpdatedTo(Project("/bin/newer", "/bin/db17")));
    }

    /// <summary>R14: only one instance runs the hook, and a rollback does not run it again.</summary>
    [Fact]
    public void The_hook_of_a_version_runs_on_its_first_instance_and_once()
    {
        var spec = ComponentCommandBuilder.Spec("core", 2) with
        {
            Hooks = new Dictionary<string, HookSpec> { [HookNames.Release] = new(["/bin/migrate"], 60_000) },
        };
        Put(spec);
        Assert.Empty(
            _records
                .Apply(
                    ComponentCommandBuilder.Decide(
                        ComponentCommandBuilder.Decision(_records, "place", "core", 0, "n1"),
                        ComponentCommandBuilder.Decision(_records, "place", "core", 1, "n1")
                    )
                )
                .Refused
        );
        Assert.Equal((1, 0, 0), Releases());
        Assert.Empty(_records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), "healthy")).Refused);
        Assert.Equal((0, 0, 1), Releases());

        Put(spec with { Command = ["/bin/new"] });
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "update", "core", 0)))
                .Refused
        );
        Assert.Equal((2, 0, 1), Releases());
        Step("roll_back", "hook release failed", to: 1);
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "update", "core", 0)))
                .Refused
        );
        Assert.Equal((0, 0, 1), Releases());
        Assert.False(Core.IsReleasePending);

        (long First, long Second, long Done) Releases() =>
            (_records.Assigned("core", 0).Release, _records.Assigned("core", 1).Release, Core.Released);
    }

    private (long Web, long Db) UpdatedTo(ComponentSpec spec)
    {
        Put(spec);
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "update", "core", 0)))
                .Refused
        );
        return (_records.Assigned("core", 0).RunVersionOf("web"), _records.Assigned("core", 0).RunVersionOf("db"));
    }

    /// <summary>The stored row must match the state in memory, including the fields that only some components have.</summary>
    [Fact]
    public void The_update_state_round_trips_through_its_row()
    {
        Updating(
            UpdatePolicy.Default with
            {
                Canary = 1,
                Verify = new CheckSpec("verify", CheckKind.Http, "http", "/", [], 1_000, 1_000, 1, 1, 0),
            }
        );
        Step("roll_back", "it failed", to: 1);
        var read = Pryvd.Model.Rows.ComponentRow.Read(
            "core",
            System.Text.Encoding.UTF8.GetString(_records.Rows[Pryvd.Model.Rows.Tables.Components]["core"])
        );
        Assert.Equal((Core.Update, Core.SpecJson), (read.Update, SpecJson.Write(read.Spec)));
    }

    [Fact]
    public void The_approved_version_outlasts_the_retention_and_its_last_instance()
    {
        Updating(UpdatePolicy.Default with { Canary = 1 });
        Assert.Empty(Decide("update", 0).Refused);
        Enumerable.Range(2, 15).ToList().ForEach(Scale);
        Assert.Equal((1, 1, 2), (Core.Approved, StoredVersion(1).Version, StoredVersion(2).Version));
        Assert.Null(StoredVersion(3));

        Assert.Single(Decide("place", 1, version: 2).Refused);
        Assert.Empty(Decide("place", 1, version: 1).Refused);
        Assert.Equal((1, 1), (_records.Assigned("core", 1).SpecVersion, _records.Assigned("core", 1).RunVersion));
        Assert.Contains(Pryvd.Model.Rows.SpecRow.Key("core", 1), _records.Rows[Pryvd.Model.Rows.Tables.Specs].Keys);

        Step("finish", "all is well");
        Assert.Single(Decide("place", 2, version: 1).Refused);
    }

    [Theory]
    [InlineData(false, 5)]
    [InlineData(true, 1)]
    public void A_rollback_keeps_a_scaled_count_unless_a_file_has_changed_it_since(bool isChangedByFile, int count)
    {
        Updating(UpdatePolicy.Default);
        Scale(5);
        if (isChangedByFile)
        {
            Put(Core.Spec with { Count = 3 });
        }

        Assert.Empty(Step("roll_back", "it failed", to: 1).Refused);
        Assert.Equal((count, 1, 0), (Core.Spec.Count, Core.RunVersion, Core.Approved));
    }

    [Theory]
    [InlineData(1_000, true)]
    [InlineData(5_000, false)]
    public void An_instance_that_has_passed_its_trial_has_no_deadline_when_it_restarts(int healthyMs, bool hasDeadline)
    {
        Updating(UpdatePolicy.Default with { Canary = 1 });
        Decide("update", 0);
        _records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), "healthy").At(_nowMs));
        _records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), "starting").At(_nowMs + healthyMs));
        Assert.Equal(hasDeadline, _records.Assigned("core", 0).VersionAssignedMs > 0);
    }

    private CommandReply Decide(string action, int ordinal, long version = 0)
    {
        var decision = ComponentCommandBuilder.Decision(_records, action, "core", ordinal, "n1");
        decision.Version = version;
        foreach (var port in decision.Ports.Keys.ToList())
        {
            decision.Ports[port] += ordinal;
        }

        return _records.Apply(ComponentCommandBuilder.Decide(decision).At(_nowMs));
    }

    private void Scale(int count)
    {
        var command = ComponentCommandBuilder.Put(Core.Spec with { Count = count }).At(_nowMs);
        command.PutComponent.Writes[0].Scales = true;
        Assert.Equal("ok", _records.Apply(command).Code);
    }

    private void Updating(UpdatePolicy policy)
    {
        var spec = ComponentCommandBuilder.Spec("core", 1, new PortSpec("http", null)) with { Update = policy };
        Put(spec);
        Assert.Equal(UpdateState.None, Core.Update);
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "core", 0, "n1")))
                .Refused
        );
        Assert.Empty(_records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), "healthy")).Refused);
        Put(spec with { Command = ["/bin/new"] });
        Assert.Equal(VersionOutcome.Ran, StoredVersion(1).Outcome);
    }

    private void Put(ComponentSpec spec) =>
        Assert.Equal(
            "ok",
            _records.Apply(ComponentCommandBuilder.Put(spec).At(_nowMs += UpdatePolicy.Default.HealthyForMs)).Code
        );

    private ComponentVersion StoredVersion(long version) => _records.State.Running.Versions.Find("core", version)!;

    private CommandReply Step(string action, string reason, long to = 0) =>
        _records.Apply(
            Make.Envelope(envelope =>
                envelope.Decide = new Decide
                {
                    Steps =
                    {
                        new UpdateStep
                        {
                            Component = "core",
                            Action = action,
                            Reason = reason,
                            ComponentVersion = Core.Version,
                            ToVersion = to,
                        },
                    },
                }
            )
        );

    private void Change(Action<ChangeComponent> fill) => Assert.Equal("ok", _records.Apply(Changing(fill)).Code);

    private static CommandEnvelope Changing(Action<ChangeComponent> fill) =>
        Make.Envelope(envelope =>
        {
            envelope.ChangeComponent = new ChangeComponent { Name = "core" };
            fill(envelope.ChangeComponent);
        });
}
