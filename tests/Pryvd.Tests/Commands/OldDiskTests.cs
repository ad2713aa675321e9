using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Pryvd.Tests.Commands;

/// <summary>
/// M14, H3: a node returns with an older copy of its disk. No instance starts on data that is known to be older than a copy
/// elsewhere.
/// </summary>
public sealed class OldDiskTests
{
    private static readonly InstanceId Db = new("db", 0);
    private static readonly InstanceId Web = new("web", 0);

    private readonly MemoryRecords _records = MakeRunning.Cluster().Raised();

    [Fact]
    public void The_primary_there_starts_only_as_a_follower_and_followers_there_go_on()
    {
        Put(MakeRunning.Spec("db") with { Replicas = 2 }, "n1", "n2");
        var (before, follower) = (Held(Db), Held(Db with { Copy = 1 }));

        Return("id2", diskMs: Make.StartMs);
        Assert.Equal((0, follower.Generation), (Held(follower.Instance).HomeFrom, Held(follower.Instance).Generation));

        Return("id1", diskMs: Make.StartMs);
        var now = Held(Db);
        Assert.Equal((now.Generation, true, InstanceRole.Primary), (now.HomeFrom, now.Generation > before.Generation, now.Role));
        Assert.False(now.Covers(before.Generation));
        Assert.Null(_records.State.Running.StatusOf(now));

        var promote = MakeRunning.Decision(_records, "promote", "db", follower.Instance.Number);
        (promote.AssignmentChanged, promote.PrimaryChanged) = (Held(follower.Instance).Changed.Value, now.Changed.Value);
        Assert.Empty(_records.Apply(MakeRunning.Decide(promote)).Refused);
        Assert.Equal((InstanceRole.Follower, 0), (Held(Db).Role, Held(Db).HomeFrom));
    }

    [Fact]
    public void An_instance_without_other_copies_goes_on_unless_a_backup_is_newer_than_the_disk()
    {
        Put(MakeRunning.Spec("web"), "n1");
        var before = Held(Web);
        Return("id1", diskMs: Make.StartMs + 5);
        Assert.Equal(before, Held(Web));
        Assert.Equal((Make.StartMs + 5, _records.Applied), (_records.State.Nodes.Find("n1")!.OldDisk!.Ms, _records.State.Nodes.Find("n1")!.OldDisk!.Since));

        foreach (var (savedMs, isNewer) in new[] { (Make.StartMs + 1_005, false), (Make.StartMs + 1_006, true) })
        {
            var state = _records.State with { Backups = _records.State.Backups.SetItem("web/0", savedMs) };
            var after = new CommandApplier(Limits.KeptRequests).Apply(state, _records, new EntryCommand(_records.Applied.Next(), Rejoin("id1", Make.StartMs + 5))).After;
            Assert.Equal(isNewer, after.Running.Assignments.Find(Web)!.HomeFrom > 0);
        }
    }

    /// <summary>
    /// A standby of unknown age may be newer. A standby that is older, or was never complete, is no reason to wait.
    /// </summary>
    [Theory]
    [InlineData(null, true)]
    [InlineData(0L, false)]
    [InlineData(1_005L, false)]
    [InlineData(1_006L, true)]
    public void An_instance_waits_only_where_its_standby_may_be_newer_than_the_disk(long? moment, bool isWaiting)
    {
        Put(MakeRunning.Spec("web"), "n1");
        Assert.Empty(_records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "standby", "web", 0, "n2"))).Refused);
        var command = Rejoin("id1", 5);
        if (moment is { } momentMs)
        {
            command.RejoinNode.Standbys["web/0"] = momentMs;
        }

        Assert.Equal("ok", _records.Apply(command).Code);
        Assert.Equal(isWaiting, Held(Web).HomeFrom > 0);

        // Once the instance is healthy, an operator has made the decision, so the wait is cleared.
        Assert.Equal("ok", _records.Apply(MakeRunning.Status("id1", Held(Web), "data_lost", homeMade: true)).Code);
        Assert.Equal(isWaiting, Held(Web).HomeFrom > 0);
        Assert.Equal("ok", _records.Apply(MakeRunning.Status("id1", Held(Web), "healthy", homeMade: true)).Code);
        Assert.Equal(0, Held(Web).HomeFrom);
    }

    /// <summary>The component was scaled down and up again, or deleted and restored.</summary>
    [Fact]
    public void What_waits_for_a_person_waits_also_after_it_was_removed_for_a_while()
    {
        Put(MakeRunning.Spec("web"), "n1");
        Save("web/0", Make.StartMs + 1_006);
        Return("id1", diskMs: Make.StartMs + 5);
        Assert.Equal("ok", _records.Apply(Make.State("n1", "commissioning", "ready")).Code);
        var from = Held(Web).HomeFrom;
        Assert.True(from > 0);
        for (var times = 0; times < 2; times++)
        {
            Remove();
            Assert.Equal("ok", _records.Apply(MakeRunning.Put(MakeRunning.Spec("web"))).Code);
            Assert.Empty(_records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", "web", 0, "n1"))).Refused);
            Assert.Equal((from, true), (Held(Web).HomeFrom, Held(Web).HomeMade));
        }
    }

    /// <summary>The instance was removed before its node returned.</summary>
    [Fact]
    public void What_was_left_on_an_older_disk_is_no_home_where_a_backup_is_newer()
    {
        Put(MakeRunning.Spec("web"), "n1");
        Remove();
        Save("web/0", Make.StartMs + 1_006);
        Return("id1", diskMs: Make.StartMs + 6);
        Assert.Equal(0, _records.State.Running.LeftHomes[Web].From);
        Return("id1", diskMs: Make.StartMs + 5);
        Assert.Equal(_records.Applied.Value, _records.State.Running.LeftHomes[Web].From);
    }

    /// <summary>The node's disk was copied while a job was moving the home to it.</summary>
    [Theory]
    [InlineData(1_999, true)]
    [InlineData(2_000, false)]
    public void A_home_that_came_after_the_disk_was_copied_is_not_taken_from_it(long afterMs, bool isWaiting)
    {
        Put(MakeRunning.Spec("web"), "n1");
        Assert.Equal("ok", _records.Apply(MakeRunning.Change("web", stopped: true)).Code);
        Assert.Empty(_records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "stop", "web", 0))).Refused);
        Assert.Equal("ok", _records.Apply(Make.Envelope(envelope => envelope.PutJob = new PutJob { Job = Moving("copy", "running") })).Code);
        var job = _records.State.Jobs.Values.Single();
        Assert.Equal("ok", _records.Apply(Make.Envelope(envelope => envelope.PutJob = new PutJob
        {
            Id = job.Id, Changed = job.Changed.Value, Job = Moving("keep", "done"), Decisions = { MakeRunning.Decision(_records, JobDecision.Move, "web", 0, "n2") },
        }).At(Make.StartMs + 1_000)).Code);
        Assert.Equal((new NodeId("id2"), job.Id), (Held(Web).Node, Held(Web).HomeJob));

        Return("id2", Make.StartMs + afterMs);
        Assert.Equal(isWaiting, Held(Web).HomeFrom > 0);
    }

    [Fact]
    public void A_node_that_only_lost_its_log_keeps_its_homes()
    {
        Put(MakeRunning.Spec("db") with { Replicas = 2 }, "n1", "n2");
        var before = Held(Db);
        Return("id1", diskMs: 0);
        Assert.Equal(before, Held(Db));
        Assert.Null(_records.State.Nodes.Find("n1")!.OldDisk);
    }

    /// <summary>An observer has no log and no member id, so it can only report the age of its disk.</summary>
    [Fact]
    public void An_observer_says_so_without_a_new_member()
    {
        _records.Apply(Make.Token("t9"));
        var node = Make.Node("n9", "id9", "", 9);
        node.CommandVersion = CommandVersions.Known;
        Assert.Equal("ok", _records.Apply(Make.Admit("t9", node)).Code);
        Assert.Equal(ReplyCodes.Invalid, _records.Apply(Rejoin("id9", 0, "")).Code);
        Assert.Equal("ok", _records.Apply(Rejoin("id9", 7, "")).Code);
        Assert.Equal((true, 7), (_records.State.Nodes.Find("n9")!.Member.IsNone, _records.State.Nodes.Find("n9")!.OldDisk!.Ms));
    }

    /// <summary>
    /// Each node counts its starts and hours of uptime. An update of these counters creates no event and invalidates no decision.
    /// </summary>
    [Fact]
    public void An_hour_that_is_counted_is_no_event()
    {
        var node = _records.State.Nodes.Find("n1")!;
        Assert.Equal("ok", _records.Apply(Report(node, 1)).Code);
        var (events, changed) = (_records.EventCount, _records.State.Nodes.Find("n1")!.Changed);
        Assert.Equal("ok", _records.Apply(Report(node, 2)).Code);
        Assert.Equal((events, changed, 2), (_records.EventCount, _records.State.Nodes.Find("n1")!.Changed, DiskCopies.HoursOf(_records.State.Nodes.Find("n1")!, node.Member)));
    }

    private static CommandEnvelope Report(Node node, long hours) => Make.Envelope(envelope => envelope.ReportNode = new ReportNode
    {
        NodeId = node.Id.Value, Address = node.Address, CommandVersion = CommandVersions.Known, Tags = { DiskCopies.Started(node.Member, 1, hours).Items.ToDictionary() },
    });

    private static JobRecord Moving(string step, string state) => new() { Kind = "move", Step = step, State = state, Subjects = { "instance/web/0" } };

    private void Remove()
    {
        Assert.Equal("ok", _records.Apply(MakeRunning.Put(MakeRunning.Spec("web", 0))).Code);
        Assert.Empty(_records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "remove", "web", 0))).Refused);
    }

    private void Save(string subject, long timeMs) =>
        Assert.Equal("ok", _records.Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.Of(new JobChange(BackupJob.Of(_records.State, [subject]), []) { Saved = [subject] })).At(timeMs)).Code);

    private void Put(ComponentSpec spec, params string[] nodes)
    {
        Assert.Equal("ok", _records.Apply(MakeRunning.Put(spec)).Code);
        for (var copy = 0; copy < nodes.Length; copy++)
        {
            var instance = new InstanceId(spec.Name, 0) with { Copy = copy };
            Assert.Empty(_records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", spec.Name, instance.Number, nodes[copy]))).Refused);
            var held = Held(instance);
            Assert.Equal("ok", _records.Apply(MakeRunning.Status(held.Node.Value, new StatusRecord
            {
                Component = spec.Name, Ordinal = instance.Number, Generation = held.Generation, SpecVersion = held.RunVersion, State = "healthy", HomeMade = true,
            })).Code);
        }
    }

    private void Return(string node, long diskMs) => Assert.Equal("ok", _records.Apply(Rejoin(node, diskMs)).Code);

    private CommandEnvelope Rejoin(string node, long diskMs, string? member = null) => Make.Envelope(envelope => envelope.RejoinNode = new RejoinNode
    {
        NodeId = node, OldMember = _records.State.Nodes.Find(node)!.MemberText, NewMember = member ?? $"{_records.Applied.Value + 100:x}", Address = "10.0.0.9:7411", DiskMs = diskMs,
    });

    private Assignment Held(InstanceId instance) => _records.State.Running.Assignments.Find(instance)!;
}
