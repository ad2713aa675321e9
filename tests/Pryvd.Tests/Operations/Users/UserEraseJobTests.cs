using System.Text;
using Pryv.Internal.V1;
using Pryvd.Agent.Data;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Tests.Operations;

/// <summary>
/// S9: all data of a user is deleted. Data that remains in full copies of instances is listed with its expiry time.
/// </summary>
public sealed class UserEraseJobTests
{
    private const long End = 1_900_000_000_000;

    private readonly MemoryRecords _records = MakeRunning.Cluster(1).Raised();
    private readonly List<string> _done = [];
    private readonly Dictionary<string, WorkResult> _results = [];

    /// <summary>Commands to apply during the job, one each time a node gets work.</summary>
    private readonly Queue<CommandEnvelope> _meanwhile = new();

    /// <summary>The action that always fails.</summary>
    private string _broken = "";

    private string[] _backups = [$"{End} 3 backups of core/0"];
    private string[] _copies = ["+the former data of core/1", "0 the standby of core/0"];
    private Func<ClusterState, ClusterState> _view = state => state;

    public UserEraseJobTests()
    {
        Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/backups\""));
        Apply(MakeRunning.Put(MakeRunning.Spec("core", count: 2) with { Hooks = HookNames.All.Where(hook => hook.Name != HookNames.Release).ToDictionary(hook => hook.Name, _ => new HookSpec(["/bin/hook"], 60_000)) }));
        foreach (var ordinal in new[] { 0, 1 })
        {
            Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", "core", ordinal, "n1")));
            Apply(MakeRunning.Status("id1", _records.Assigned("core", ordinal), "healthy"));
        }

        Apply(Make.Envelope(envelope => envelope.AddUsers = new AddUsers { Component = "core", Users = { new UserRecord { Name = "ana", Home = 0 }, new UserRecord { Name = "ben", Home = 0 } } }));
    }

    private Job Job => _records.State.Jobs.Values.Last();

    private IEnumerable<FormerUser> Former => _records.Rows[Tables.FormerUsers].Select(row => FormerUserRow.Read(row.Key, Encoding.UTF8.GetString(row.Value)));

    [Fact]
    public void S9_the_data_goes_where_it_is_and_where_it_was_and_the_report_has_both()
    {
        Run();

        Assert.Equal((JobState.Done, "the data of ana is deleted; data that remains in full copies of instances is listed with its expiry time"), (Job.State, Job.Message));
        Assert.Equal(["user-hook delete core/1", "user-hook delete core/0", "user-forget core/1 core/0", "user-remains core/1 core/0"], _done);
        Assert.Equal(["the data in core/1 on n1", "the data in core/0 on n1", "2 backups of ana", "the former data of core/1"], Job[UserEraseJob.Deleted].Split('\n').Select(line => line.Split(' ', 2)[1]));
        Assert.StartsWith($"{End} 3 backups of core/0\n0 the standby of core/0\n", Job[UserEraseJob.Remains], StringComparison.Ordinal);
        var eventsEndMs = Make.StartMs + (_records.State.Settings.EventsMaxAgeHours * 3_600_000);
        Assert.Contains($"\n{eventsEndMs} ", Job[UserEraseJob.Remains], StringComparison.Ordinal);
        Assert.Null(_records.FindUser("core", "ana"));
        Assert.NotNull(_records.FindUser("core", "ben"));
        Assert.Equal(["core/0 False", "core/1 False"], Former.Select(user => $"{user.Instance} {user.IsDue}"));

        _done.Clear();
        Run();
        Assert.Equal((JobState.Done, 4), (Job.State, _done.Count));
    }

    [Fact]
    public void S9_an_instance_that_does_not_run_deletes_the_data_when_it_starts()
    {
        Apply(MakeRunning.Status("id1", _records.Assigned("core", 0), "crash_loop"));
        Run();

        Assert.Equal(JobState.Done, Job.State);
        Assert.Contains("core/0, which is not running", Job[UserEraseJob.Remains], StringComparison.Ordinal);
        Assert.True(Former.Single(user => user.Instance.Ordinal == 0).IsDue);
    }

    [Fact]
    public void S9_an_instance_that_runs_again_meanwhile_deletes_the_data_all_the_same()
    {
        Apply(MakeRunning.Status("id1", _records.Assigned("core", 1), "crash_loop"));
        _meanwhile.Enqueue(MakeRunning.Status("id1", _records.Assigned("core", 1), "healthy"));
        Run();

        Assert.Equal(JobState.Done, Job.State);
        Assert.Equal(["core/0 False", "core/1 True"], Former.Select(user => $"{user.Instance} {user.IsDue}"));
    }

    /// <summary>The instances of the dead node are still recorded as healthy.</summary>
    [Fact]
    public void S9_nobody_waits_for_a_node_that_is_dead()
    {
        Apply(Make.State("n1", "ready", "unreachable"));
        Apply(Make.State("n1", "unreachable", "dead"));
        Run();

        Assert.DoesNotContain(_done, done => done.StartsWith(JobWork.UserHook, StringComparison.Ordinal));
        Assert.Equal(["core/0 True", "core/1 True"], Former.Select(user => $"{user.Instance} {user.IsDue}"));
    }

    [Theory]
    [InlineData(JobWork.UserHook, true)]
    [InlineData(JobWork.UserForget, false)]
    public void S9_what_cannot_be_deleted_is_said_and_nobody_is_forgotten_who_is_still_there(string broken, bool isThere)
    {
        _broken = broken;
        Run();

        Assert.Equal(JobState.Failed, Job.State);
        Assert.Contains("it broke", Job.Message, StringComparison.Ordinal);
        Assert.Equal(isThere, _records.FindUser("core", "ana") is not null);
    }

    /// <summary>The leader cuts each answer of a node at 500 characters.</summary>
    [Fact]
    public void Long_answers_of_nodes_arrive_whole()
    {
        _backups = [.. Enumerable.Range(0, 40).Select(number => $"{End} 3 backups of core/{number}")];
        _copies = [.. Enumerable.Range(0, 40).Select(number => $"{number} the former data in /var/lib/pryvd/homes/core/0.moved-{number} on n1")];
        Run();

        var remains = Job[UserEraseJob.Remains].Split('\n');
        Assert.All(_backups.Concat(_copies), line => Assert.Single(remains, line));
    }

    [Fact]
    public void A_removed_machine_is_named()
    {
        _view = state => state with { Nodes = state.Nodes.Put(state.Nodes.FindLiving("n1")! with { Id = new("id9"), Name = "retired", State = NodeState.Decommissioned }) };
        Run();

        Assert.Contains("retired", Job[UserEraseJob.Remains], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("core/0", CopyRole.Home, false)]
    [InlineData("core/0.1", CopyRole.Home, true)]
    [InlineData("core/2", CopyRole.Home, true)]
    [InlineData("core/3", CopyRole.Home, false)]
    [InlineData("core/0.standby", CopyRole.Standby, false)]
    [InlineData("core/0.standby", CopyRole.PreUpdate, true)]
    [InlineData("core/2.standby", CopyRole.Standby, true)]
    [InlineData("core/0.moved-4", CopyRole.Retired, true)]
    [InlineData("core/0.copying-4", CopyRole.Staging, true)]
    [InlineData("core/by-hand", CopyRole.Orphaned, true)]
    [InlineData("other/by-hand", CopyRole.Orphaned, false)]
    public void Each_copy_that_may_still_have_the_user_remains(string folder, CopyRole role, bool remains)
    {
        var copy = CopyCatalog.Classify(new NodeId("id1"), folder) with { Role = role, Generation = long.MaxValue, ExpiresMs = End };

        var found = RemainingCopies.Find([copy], [new("core", 0), new("core", 2)], [new("core", 0)], _records.State, Make.StartMs);

        Assert.Equal(remains, found.Any());
    }

    private void Run()
    {
        var ana = UserName.Parse("ana", out _)!;
        Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.Of(new JobChange(UserEraseJob.Of(_records.State, "core", ana, [new("core", 1), new("core", 0)]), []))));
        for (var (tick, seen, waited) = (0, Job.Changed, 0); Job.IsOpen; tick++, waited = Job.Changed == seen ? waited + 1 : 0, seen = Job.Changed)
        {
            Assert.True(tick < 2_000, $"{Job}");
            if (Job.Work is { } work && !_results.ContainsKey(work.Id))
            {
                _done.Add($"{work.Action} {work.Command}");
                if (_meanwhile.TryDequeue(out var happened))
                {
                    Apply(happened);
                }

                _results[work.Id] = work.Action == _broken ? new WorkResult(work.Id, WorkState.Failed, "it broke") : new WorkResult(work.Id, WorkState.Done, Clip.To(Answer(work.Action), Job.MaxMessage));
            }

            var input = new StepInput { State = _view(_records.State), NowMs = Make.StartMs, Leader = new NodeId("id1"), Waited = TimeSpan.FromSeconds(waited), Hears = _ => true, ResultOf = given => _results.GetValueOrDefault(given.Id) };
            if (JobRules.Next(Job, input) is { } change)
            {
                Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.Of(change)));
            }
        }
    }

    private string Answer(string action) => action switch
    {
        JobWork.UserForget => $"{(Job[ErasePages.Cursor].Length == 0 ? 2 : 0)}\n{ErasePages.Write(_backups, Job[ErasePages.Cursor])}",
        JobWork.UserRemains => ErasePages.Write(_copies, Job[ErasePages.Cursor]),
        _ => "",
    };

    private void Apply(CommandEnvelope envelope)
    {
        envelope.Version = CommandVersions.Known;
        var reply = _records.Apply(envelope);
        Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
    }
}
