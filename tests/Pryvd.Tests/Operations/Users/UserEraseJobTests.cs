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
    private const long ExpiresMs = 1_900_000_000_000;

    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(1).WithLatestVersion();
    private readonly List<string> _done = [];
    private readonly Dictionary<string, WorkResult> _results = [];

    /// <summary>Commands to apply during the job, one each time a node gets work.</summary>
    private readonly Queue<CommandEnvelope> _meanwhile = new();

    /// <summary>The action that always fails.</summary>
    private string _broken = "";

    private bool _answersInText;

    private string[] _backups = [$"{ExpiresMs} 3 backups of core/0"];
    private string[] _copies = ["+the former data of core/1", "0 the standby of core/0"];
    private Func<ClusterState, ClusterState> _view = state => state;

    public UserEraseJobTests()
    {
        Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/backups\""));
        Apply(
            ComponentCommandBuilder.Put(
                ComponentCommandBuilder.Spec("core", count: 2) with
                {
                    Hooks = HookNames
                        .All.Where(hook => hook.Name != HookNames.Release)
                        .ToDictionary(hook => hook.Name, _ => new HookSpec(["/bin/hook"], 60_000)),
                }
            )
        );
        foreach (var ordinal in new[] { 0, 1 })
        {
            Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "core", ordinal, "n1")));
            Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", ordinal), "healthy"));
        }

        Apply(
            Make.Envelope(envelope =>
                envelope.AddUsers = new AddUsers
                {
                    Component = "core",
                    Users =
                    {
                        new UserRecord { Name = "ana", Home = 0 },
                        new UserRecord { Name = "ben", Home = 0 },
                    },
                }
            )
        );
    }

    private Job Job => _records.State.Jobs.Values.Last();

    private IEnumerable<UserTombstone> Tombstones =>
        _records.Rows[Tables.UserTombstones].Select(row => UserTombstoneRow.Read(row.Key, Encoding.UTF8.GetString(row.Value)));

    [Fact]
    public void S9_the_data_is_deleted_in_the_current_and_previous_homes_and_the_report_lists_both()
    {
        Run();

        Assert.Equal(
            (
                JobState.Done,
                "the data of ana is deleted; data that remains in full copies of instances is listed with its expiry time"
            ),
            (Job.State, Job.Message)
        );
        Assert.Equal(
            ["user-hook delete core/1", "user-hook delete core/0", "user-forget core/1 core/0", "user-remains core/1 core/0"],
            _done
        );
        Assert.Equal(
            ["the data in core/1 on n1", "the data in core/0 on n1", "2 backups of ana", "the former data of core/1"],
            Job.Get(UserEraseJob.Deleted).Split('\n').Select(line => line.Split(' ', 2)[1])
        );
        Assert.StartsWith(
            $"{ExpiresMs} 3 backups of core/0\n0 the standby of core/0\n",
            Job.Get(UserEraseJob.Remains),
            StringComparison.Ordinal
        );
        var eventsEndMs = Make.StartMs + (_records.State.Settings.EventsMaxAgeHours * 3_600_000);
        Assert.Contains($"\n{eventsEndMs} ", Job.Get(UserEraseJob.Remains), StringComparison.Ordinal);
        Assert.Null(_records.FindUser("core", "ana"));
        Assert.NotNull(_records.FindUser("core", "ben"));
        Assert.Equal(["core/0 False", "core/1 False"], Tombstones.Select(user => $"{user.Instance} {user.IsDeletionPending}"));

        _done.Clear();
        Run();
        Assert.Equal((JobState.Done, 4), (Job.State, _done.Count));
    }

    [Fact]
    public void S9_an_instance_that_does_not_run_deletes_the_data_when_it_starts()
    {
        Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), "crash_loop"));
        Run();

        Assert.Equal(JobState.Done, Job.State);
        Assert.Contains("core/0, which is not running", Job.Get(UserEraseJob.Remains), StringComparison.Ordinal);
        Assert.True(Tombstones.Single(user => user.Instance.Ordinal == 0).IsDeletionPending);
    }

    [Fact]
    public void S9_an_instance_that_recovers_during_the_job_still_deletes_the_data()
    {
        Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 1), "crash_loop"));
        _meanwhile.Enqueue(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 1), "healthy"));
        Run();

        Assert.Equal(JobState.Done, Job.State);
        Assert.Equal(["core/0 False", "core/1 True"], Tombstones.Select(user => $"{user.Instance} {user.IsDeletionPending}"));
    }

    /// <summary>The instances of the dead node are still recorded as healthy.</summary>
    [Fact]
    public void S9_the_job_does_not_wait_for_a_dead_node()
    {
        Apply(Make.State("n1", "ready", "unreachable"));
        Apply(Make.State("n1", "unreachable", "dead"));
        Run();

        Assert.DoesNotContain(_done, done => done.StartsWith(JobWork.UserHook, StringComparison.Ordinal));
        Assert.Equal(["core/0 True", "core/1 True"], Tombstones.Select(user => $"{user.Instance} {user.IsDeletionPending}"));
    }

    [Theory]
    [InlineData(JobWork.UserHook, true)]
    [InlineData(JobWork.UserForget, false)]
    public void S9_a_failed_deletion_is_reported_and_a_user_who_still_has_data_is_not_removed(string broken, bool stillExists)
    {
        _broken = broken;
        Run();

        Assert.Equal(JobState.Failed, Job.State);
        Assert.Contains("it broke", Job.Message, StringComparison.Ordinal);
        Assert.Equal(stillExists, _records.FindUser("core", "ana") is not null);
    }

    /// <summary>A node of 0.10 answers in text, which the leader cuts at 500 characters.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Long_answers_of_nodes_arrive_whole(bool answersInText)
    {
        _answersInText = answersInText;
        _backups = [.. Enumerable.Range(0, 40).Select(number => $"{ExpiresMs} 3 backups of core/{number}")];
        _copies =
        [
            .. Enumerable
                .Range(0, 40)
                .Select(number => $"{number} the former data in /var/lib/pryvd/homes/core/0.moved-{number} on n1"),
        ];
        Run();

        var remains = Job.Get(UserEraseJob.Remains).Split('\n');
        Assert.All(_backups.Concat(_copies), line => Assert.Single(remains, line));
        Assert.Single(Job.Get(UserEraseJob.Deleted).Split('\n'), line =>
            line.EndsWith(" 2 backups of ana", StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("x")]
    [InlineData("the former data in /var/lib/pryvd/homes/中文中文中文中文中文中文中文中文中文中文中文中文 on n1")]
    public void A_report_that_is_too_long_reaches_the_leader_and_says_that_it_is_incomplete(string description)
    {
        _copies = [.. Enumerable.Repeat($"{ExpiresMs} {description}", 20_000)];
        Run();

        Assert.All(_results.Values, result => Assert.InRange(result.Output?.CalculateSize() ?? 0, 0, Limits.JobCharacters / 2));
        Assert.Contains("\n0 further entries", Job.Get(UserEraseJob.Remains), StringComparison.Ordinal);
    }

    [Fact]
    public void A_removed_machine_is_named()
    {
        _view = state =>
            state with
            {
                Nodes = state.Nodes.Put(
                    state.Nodes.FindActive("n1")! with
                    {
                        Id = new("id9"),
                        Name = "retired",
                        State = NodeState.Decommissioned,
                    }
                ),
            };
        Run();

        Assert.Contains("retired", Job.Get(UserEraseJob.Remains), StringComparison.Ordinal);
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
        var copy = CopyCatalog.Classify(new NodeId("id1"), folder) with
        {
            Role = role,
            Generation = long.MaxValue,
            ExpiresMs = ExpiresMs,
        };

        var found = RemainingCopies.Find(
            [copy],
            [new("core", 0), new("core", 2)],
            [new("core", 0)],
            _records.State,
            Make.StartMs
        );

        Assert.Equal(remains, found.Any());
    }

    private void Run()
    {
        var ana = UserName.Parse("ana", out _)!;
        Apply(
            Make.Envelope(envelope =>
                envelope.PutJob = JobRecords.ToProto(
                    new JobChange(UserEraseJob.Create(_records.State, "core", ana, [new("core", 1), new("core", 0)]), [])
                )
            )
        );
        for (
            var (tick, lastChanged, waited) = (0, Job.Changed, 0);
            Job.IsOpen;
            tick++, waited = Job.Changed == lastChanged ? waited + 1 : 0, lastChanged = Job.Changed
        )
        {
            Assert.True(tick < 2_000, $"{Job}");
            if (Job.Work is { } work && !_results.ContainsKey(work.Id))
            {
                _done.Add($"{work.Action} {WorkText.ToText(work).Command}");
                if (_meanwhile.TryDequeue(out var command))
                {
                    Apply(command);
                }

                _results[work.Id] = work.Action == _broken ? new WorkResult(work.Id, WorkState.Failed, "it broke") : Answer(work);
            }

            var input = new StepInput
            {
                State = _view(_records.State),
                NowMs = Make.StartMs,
                Leader = new NodeId("id1"),
                Waited = TimeSpan.FromSeconds(waited),
                IsResponsive = _ => true,
                ResultOf = requested => _results.GetValueOrDefault(requested.Id),
            };
            if (JobRules.Next(Job, input) is { } change)
            {
                Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));
            }
        }
    }

    private WorkResult Answer(JobWork work)
    {
        var done = new WorkResult(work.Id, WorkState.Done, "");
        if (work.Action is not (JobWork.UserForget or JobWork.UserRemains))
        {
            return done;
        }

        var report = ErasureText.ReadPage(
            work.Action,
            string.Join('\n', work.Action == JobWork.UserForget ? ["2", .. _backups] : _copies)
        );
        return _answersInText
            ? done with
            {
                Detail = Clip.To(ErasureText.WritePage(work.Action, report, Job.Get(ErasureText.Cursor)), Job.MaxMessage),
            }
            : done with
            {
                Output = new WorkOutput { Erasure = UserEraseJob.Shorten(report) },
            };
    }

    private void Apply(CommandEnvelope envelope)
    {
        envelope.Version = CommandVersions.Known;
        var reply = _records.Apply(envelope);
        Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
    }
}
