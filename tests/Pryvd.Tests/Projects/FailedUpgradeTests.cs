using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Postgres;
using Wire = Pryv.Internal.V1;

namespace Pryvd.Tests.Projects;

/// <summary>R14: the old code of a compose project returns only to data that the new version has not touched.</summary>
public sealed class FailedUpgradeTests
{
    private readonly ShopCluster _cluster = new();

    public FailedUpgradeTests()
    {
        _cluster.Deploy(File("image: 'web:1'"));
        var record = new Wire.VarWrite
        {
            Scope = "component/shop",
            Key = ProjectVariables.RecordKey,
            Json = Google.Protobuf.ByteString.CopyFromUtf8("{}"),
        };
        Assert.Equal("ok", _cluster.Apply(Make.Envelope(envelope => envelope.SetVars = new() { Writes = { record } })).Code);
    }

    private Component Shop => _cluster.State.Running.Components["shop"];

    private Assignment Assignment => _cluster.State.Running.Assignments.ForComponent("shop").Single();

    [Fact]
    public void The_old_code_returns_when_the_node_has_found_the_data_untouched()
    {
        Fail(File("image: 'web:2'"));
        Assert.Equal((2, FailureStage.Inspecting), (Shop.Version, Shop.Update.Failure));

        Report("pending", StatusReason.DataUntouched);

        Assert.Equal((3, 2, FailureStage.None), (Shop.Version, Shop.Update.Failed, Shop.Update.Failure));
    }

    [Fact]
    public void A_version_that_has_touched_data_stays_until_it_recovers()
    {
        Fail(File("image: 'web:2'"));
        Report("crash_loop", StatusReason.DataTouched);
        Report("crash_loop");

        var progress = UpdateProgress.From(_cluster.State, Shop);
        Assert.Equal((2, FailureStage.Kept, UpdatePhase.Halted), (Shop.Version, Shop.Update.Failure, progress.Phase));
        Assert.Contains("'pryvd rollback shop --data'", progress.Detail, StringComparison.Ordinal);

        _cluster.Settle();
        Assert.Equal((2, UpdateState.None), (Shop.Version, Shop.Update));
    }

    [Fact]
    public void Touched_data_returns_with_the_code_and_nothing_starts_before_it_is_restored()
    {
        Put(File("image: 'web:2'"));
        var timeMs = RecordPoint();
        Report("crash_loop");
        Report("pending", StatusReason.DataReturnable);
        _cluster.Plan();

        Assert.Equal((3, 2), (Shop.Version, Shop.Update.Failed));
        Assert.Equal((false, 1, 2), (Assignment.Wanted, Assignment.Rollback.ReturnTo, Assignment.SpecVersion));
        Assert.Equal((Assignment.Node, timeMs), DataRollbackScheduler.CopyOf(_cluster.State, Assignment, reported: null));
        Assert.Single(DataRollbackScheduler.Due(_cluster.State, _ => null, _cluster.State.TimeMs));
    }

    [Fact]
    public void The_point_of_an_earlier_update_is_never_restored()
    {
        Put(File("image: 'web:2'"));
        RecordPoint();
        _cluster.Settle();
        Fail(File("image: 'web:3'"));
        Report("pending", StatusReason.DataReturnable);

        Assert.Equal((3, FailureStage.Kept, true), (Shop.Version, Shop.Update.Failure, Assignment.Wanted));
    }

    [Fact]
    public void A_manual_rollback_returns_to_the_stop_of_the_old_version()
    {
        Put(File("image: 'web:2'"));
        var timeMs = RecordPoint();
        _cluster.Settle();
        _cluster.Deploy(File("image: 'web:3'"));

        var versions = _cluster.State.Running.Versions.ForComponent("shop");
        Assert.Equal([timeMs, versions[2].TimeMs, 0], versions.Select(version => RestorePoints.TimeOf(versions, version)));
    }

    [Fact]
    public void The_answer_about_an_earlier_version_does_not_count()
    {
        Fail(File("image: 'web:2'"));
        _cluster.Apply(Status("pending", StatusReason.DataUntouched));
        Put(File("image: 'web:3'"));

        Assert.Equal((3, FailureStage.None), (Shop.Version, Shop.Update.Failure));
    }

    [Fact]
    public void A_redeploy_of_the_last_good_file_never_returns_to_the_one_before()
    {
        _cluster.Deploy(File("image: 'web:2'"));
        Fail(File("image: 'web:3'"));
        Fail(File("image: 'web:2'"));
        Report("pending", StatusReason.DataUntouched);

        Assert.Equal((4, FailureStage.Kept), (Shop.Version, Shop.Update.Failure));
    }

    [Theory]
    [InlineData("image: 'web:1', environment: { TYPO: x }", "")]
    [InlineData("image: 'web:2'", "update: { rollback: true }")]
    [InlineData("image: 'web:2', update_order: start_first", "")]
    [InlineData("image: 'web:2', after: { migrate: done }", "  migrate: { image: 'tool:1', command: [migrate], run: once }")]
    public void The_old_code_returns_at_once_if_no_program_changed_or_the_file_allows_it(string web, string more)
    {
        Fail(File(web, more));

        Assert.Equal((3, 2), (Shop.Version, Shop.Update.Failed));
    }

    [Fact]
    public void A_version_that_works_is_not_failed_by_another_service_or_by_its_deadline()
    {
        Put(File("image: 'web:2'", "update: { rollback: true, deadline: 10s }"));
        for (var second = 0; second < 60; second++)
        {
            Report("crash_loop", StatusReason.Working);
        }

        Assert.Equal((2, UpdatePhase.Updating), (Shop.Version, UpdateProgress.From(_cluster.State, Shop).Phase));
        Report("starting");
        Assert.Equal(3, Shop.Version);
    }

    [Fact]
    public void A_project_of_the_same_apply_is_inspected_instead_of_rolled_back()
    {
        var other = File("image: 'other:1'").Replace("shop", "other", StringComparison.Ordinal);
        _cluster.Deploy(other);
        var both = ComponentCommandBuilder.Put(_cluster.Read(File("image: 'web:2'")));
        var failing = _cluster.Read(other.Replace("other:1", "other:2", StringComparison.Ordinal));
        both.PutComponent.Writes.Add(ComponentCommandBuilder.Put(failing).PutComponent.Writes);
        Assert.Equal("ok", _cluster.Apply(both).Code);
        _cluster.Plan();

        _cluster.Report(_cluster.State.Running.Assignments.ForComponent("other").Single(), "crash_loop");
        _cluster.Plan();

        Assert.Equal(3, _cluster.State.Running.Components["other"].Version);
        Assert.Equal((2, FailureStage.Inspecting), (Shop.Version, Shop.Update.Failure));
    }

    [Theory]
    [InlineData("image: 'web:2'", "", "returns")]
    [InlineData("image: 'web:2', network: node", "", "halts instead of rolling back, because web uses the node's network")]
    [InlineData("image: 'web:2', update_order: start_first", "", "order: stop-first")]
    [InlineData("image: 'web:2'", "update: { rollback: true }", null)]
    [InlineData("image: 'web:1', environment: { A: b }", "", null)]
    public void The_plan_says_what_a_failure_would_do(string web, string more, string? expected)
    {
        var spec = _cluster.Read(File(web, more));
        var notes = UpgradeNotes.For(_cluster.State, spec).ToList();
        notes.AddRange(UpgradeNotes.MayReturn(_cluster.State, spec) ? ["returns"] : []);

        Assert.Equal(expected is null ? 0 : 1, notes.Count);
        Assert.All(notes, note => Assert.Contains(expected!, note, StringComparison.Ordinal));
    }

    private static string File(string web, string more = "") =>
        $"component: shop\nparts:\n  db: {{ image: db, data: {{ db: /data }} }}\n  web: {{ {web} }}\n{more}";

    private void Put(string file)
    {
        Assert.Equal("ok", _cluster.Apply(ComponentCommandBuilder.Put(_cluster.Read(file))).Code);
        _cluster.Plan();
    }

    private void Fail(string file)
    {
        Put(file);
        Report("crash_loop");
    }

    private long RecordPoint()
    {
        var (command, timeMs) = (Status("starting", StatusReason.None), _cluster.State.TimeMs + 1);
        command.RecordStatuses.Nodes[0].Statuses[0].RestorePoint = new()
        {
            Version = Shop.Version - 1,
            NodeId = Assignment.Node.Value,
            TimeMs = timeMs,
        };
        Assert.Equal("ok", _cluster.Apply(command).Code);
        return timeMs;
    }

    private void Report(string state, StatusReason reason = StatusReason.None)
    {
        _cluster.Apply(Status(state, reason));
        _cluster.Plan();
    }

    private Wire.CommandEnvelope Status(string state, StatusReason reason)
    {
        var command = ComponentCommandBuilder.Status(Assignment.Node.Value, Assignment, state, "a finding", homeMade: true);
        command.RecordStatuses.Nodes[0].Statuses[0].Note = reason.WordOrEmpty();
        return command;
    }
}
