using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

/// <summary>
/// S1, invariant 11: data that a move leaves on a node is never used as a home again, and is deleted when it expires.
/// </summary>
public sealed class FormerHomesTests : IDisposable
{
    private const long JobId = 17;
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly NodeId Other = new("other");

    private readonly TemporaryFolder _folder = new();

    private AgentPaths Paths => new(_folder.Path);

    private string Home => Paths.Home(Make.Core0);

    private string Copied => CopiedHome.CreateStaging(Paths, Make.Core0, JobId);

    private HomeFolders Folders => new(Paths, "cluster-1", TimeProvider.System);

    private static Assignment InitialAssignment => Make.Assignment(Make.Core0, 7);

    private static Assignment MovedAssignment => InitialAssignment with { Generation = 30, HomeMade = true, HomeJob = JobId };

    [Fact]
    public void A_moved_home_is_set_aside_and_deleted_later_even_if_the_node_was_off_during_the_move()
    {
        Folders.Ensure(InitialAssignment);
        File.WriteAllText($"{Home}/data", "old");
        var state = State(MovedAssignment with { Node = Other }, JobState.Done);

        Assert.Contains(
            "homes/core/0.moved-17 until 2026-01-02 12:00",
            Assert.Single(CleanUp(state, Now)),
            StringComparison.Ordinal
        );
        Assert.Equal(HomeList.Empty, Folders.All());
        Assert.Equal("old", File.ReadAllText($"{Home}.moved-17/data"));
        Assert.Empty(CleanUp(state, Now.AddHours(23)));
        Assert.Single(CleanUp(state, Now.AddHours(25)));
        Assert.Empty(Directory.GetDirectories(Path.GetDirectoryName(Home)!));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_home_from_a_job_that_a_recovery_has_discarded_is_left_behind(int epoch, bool isRetired)
    {
        Folders.Ensure(MovedAssignment with { HomeMade = false });
        File.WriteAllText($"{Home}/data", "written alone");
        var cluster = Commands.ComponentCommandBuilder.Cluster().State.Cluster! with { Epoch = new Pryv.Consensus.Epoch(epoch) };
        var state = State(InitialAssignment with { Node = Other }, JobState.Done) with { Cluster = cluster };

        Assert.All(new CopyRetention(Catalog).Plan(Catalog.Scan(), state, Now), item => Assert.True(item.NeedsCurrentState));
        CleanUp(state, Now);

        Assert.Equal(isRetired ? 1 : 0, CopyRetention.LeftBehind(Catalog.Scan()).Count);
        Assert.Equal("written alone", File.ReadAllText(isRetired ? $"{Home}.former-30/data" : $"{Home}/data"));
    }

    /// <summary>
    /// The old home may be the last copy, and the data that the instance would otherwise continue with may be older.
    /// </summary>
    [Fact]
    public void An_old_home_is_kept_while_the_new_node_is_dead_and_for_a_while_afterwards()
    {
        Folders.Ensure(InitialAssignment);
        var holder = Nodes.Find(new NodeId("id2"))!;
        var state = State(MovedAssignment with { Node = holder.Id }, JobState.Done);

        Assert.Single(CleanUp(state, Now));
        Assert.Empty(CleanUp(state with { Nodes = Nodes.Put(holder with { State = NodeState.Dead }) }, Now.AddHours(25)));
        Assert.Empty(CleanUp(state, Now.AddHours(48)));
        Assert.Single(CleanUp(state, Now.AddHours(50)));
    }

    /// <summary>S7: operators need the old home to recover the instance, possibly days later.</summary>
    [Fact]
    public void An_old_home_is_reported_and_kept_when_the_new_node_was_removed()
    {
        Folders.Ensure(InitialAssignment);
        var holder = Nodes.Find(new NodeId("id2"))!;
        var state = State(MovedAssignment with { Node = holder.Id }, JobState.Done);
        Assert.Single(CleanUp(state, Now));

        Assert.Contains(
            "until 2026-01-31",
            Assert.Single(CleanUp(state with { Nodes = Nodes.Put(holder with { State = NodeState.Decommissioned }) }, Now)),
            StringComparison.Ordinal
        );
        Assert.Equal(
            ["core/0.moved-17 2026-01-31"],
            CopyRetention.LeftBehind(Catalog.Scan()).Select(left => $"{left.Subject} {left.Expires:yyyy-MM-dd}")
        );
    }

    /// <summary>
    /// S7: the instance continued elsewhere from a backup or with no data, so the later writes exist only here.
    /// </summary>
    [Fact]
    public void A_home_that_was_not_copied_is_set_aside_reported_and_kept_longer()
    {
        Folders.Ensure(InitialAssignment);
        File.WriteAllText($"{Home}/data", "newest");
        var state = State(MovedAssignment with { Node = Other }, JobState.Done);
        state = state with
        {
            Jobs = state.Jobs.SetItem(JobId, RehomeJob.Create(Make.Core0, null) with { Id = JobId, State = JobState.Done }),
        };

        Assert.Contains("homes/core/0.moved-17 until 2026-01-31", Assert.Single(CleanUp(state, Now)), StringComparison.Ordinal);
        Assert.Equal(
            ["core/0.moved-17 2026-01-31"],
            CopyRetention.LeftBehind(Catalog.Scan()).Select(left => $"{left.Subject} {left.Expires:yyyy-MM-dd}")
        );
        Assert.Empty(CleanUp(state, Now.AddDays(29)));
        Assert.Equal("newest", File.ReadAllText($"{Home}.moved-17/data"));
        Assert.Single(CleanUp(state, Now.AddDays(31)));
        Assert.False(Directory.Exists($"{Home}.moved-17"));
    }

    /// <summary>
    /// S7: the data was moved and then lost on the new node. The backup that replaced it may be older than this copy.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_old_home_whose_copy_was_lost_later_is_kept_as_if_it_had_not_been_copied(bool wasOff)
    {
        Folders.Ensure(InitialAssignment);
        var moved = State(MovedAssignment with { Node = Other }, JobState.Done);
        var state = State(MovedAssignment with { Node = Other, HomeJob = JobId + 1 }, JobState.Done);
        state = state with
        {
            Jobs = state.Jobs.Add(JobId + 1, RehomeJob.Create(Make.Core0, null) with { Id = JobId + 1, State = JobState.Done }),
        };
        if (!wasOff)
        {
            Assert.Contains("until 2026-01-02", Assert.Single(CleanUp(moved, Now)), StringComparison.Ordinal);
        }

        Assert.Contains("until 2026-01-31", Assert.Single(CleanUp(state, Now)), StringComparison.Ordinal);
        Assert.Equal(
            [$"core/0.moved-{(wasOff ? JobId + 1 : JobId)} 2026-01-31"],
            CopyRetention.LeftBehind(Catalog.Scan()).Select(left => $"{left.Subject} {left.Expires:yyyy-MM-dd}")
        );
        Assert.Empty(CleanUp(state, Now.AddDays(29)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void By_default_writes_that_were_left_behind_stay_until_an_operator_deletes_them(bool hadExpiry)
    {
        Folders.Ensure(InitialAssignment);
        File.WriteAllText($"{Home}/data", "newest");
        var state = State(MovedAssignment with { Node = Other }, JobState.Done);
        state = state with
        {
            Jobs = state.Jobs.SetItem(JobId, RehomeJob.Create(Make.Core0, null) with { Id = JobId, State = JobState.Done }),
        };
        var byDefault = state with { Settings = ClusterState.Empty.Settings };

        CleanUp(hadExpiry ? state : byDefault, Now);
        CleanUp(byDefault, Now.AddDays(31));

        Assert.Empty(CleanUp(byDefault, Now.AddYears(3)));
        Assert.Equal("newest", File.ReadAllText($"{Home}.moved-17/data"));
        Assert.Single(CopyRetention.LeftBehind(Catalog.Scan()));
    }

    [Fact]
    public void A_home_stays_unless_the_cluster_records_a_newer_one_elsewhere()
    {
        Folders.Ensure(InitialAssignment);

        Assert.Empty(CleanUp(State(InitialAssignment, JobState.Failed), Now));
        Assert.Empty(CleanUp(State(MovedAssignment, JobState.Running), Now));
        Assert.Empty(CleanUp(State(InitialAssignment with { Node = Other }, JobState.Running), Now));
        Assert.Empty(CleanUp(ClusterState.Empty, Now));
        Assert.True(Directory.Exists(Home));
    }

    [Fact]
    public void A_copy_is_deleted_when_its_job_is_over_unless_the_job_gave_the_home_to_this_node()
    {
        var copied = Directory.CreateDirectory(Copied).FullName;

        Assert.Empty(CleanUp(State(InitialAssignment with { Node = Other }, JobState.Running), Now));
        Assert.Empty(CleanUp(State(MovedAssignment, JobState.Done), Now));
        Assert.Single(CleanUp(State(InitialAssignment with { Node = Other }, JobState.Failed), Now));
        Assert.False(Directory.Exists(Path.GetDirectoryName(copied)));
    }

    [Fact]
    public void A_copy_becomes_the_home_when_it_was_given_to_this_node_and_an_older_one_never_does()
    {
        Folders.Ensure(InitialAssignment);
        File.WriteAllText($"{Home}/data", "old");
        Assert.Contains(
            "older copy",
            Assert.Throws<DataLostException>(() => Folders.Ensure(MovedAssignment)).Message,
            StringComparison.Ordinal
        );

        Directory.CreateDirectory(Copied);
        File.WriteAllText($"{Copied}/data", "new");
        Assert.Contains("former-1", Folders.Ensure(MovedAssignment), StringComparison.Ordinal);
        Assert.Equal("new", File.ReadAllText($"{Home}/data"));
        Assert.Null(Folders.Ensure(MovedAssignment));
        Assert.Empty(Directory.GetFileSystemEntries(Path.GetDirectoryName(Home)!, "*copy*"));
    }

    /// <summary>The receiver sets the owner of each file immediately, while it still writes other files in the same folder.</summary>
    [Fact]
    public void Only_the_daemon_can_enter_the_folder_of_a_copy()
    {
        Directory.CreateDirectory(Copied);
        File.WriteAllText($"{Copied}/data", "begun");
        Assert.Equal("begun", File.ReadAllText($"{Home}.copy-17/data"));
        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute,
            File.GetUnixFileMode(Path.GetDirectoryName(Copied)!)
        );
    }

    [Fact]
    public void A_retired_home_with_a_damaged_marker_is_kept_like_one_that_was_left_behind()
    {
        var folder = Directory.CreateDirectory(Paths.MovedAway(Make.Core0, 3)).FullName;
        File.WriteAllText($"{folder}/{HomeMarker.FileName}", "{ nonsense");
        var state = State(MovedAssignment with { Node = Other }, JobState.Done);

        CleanUp(state, Now);
        Assert.Equal(
            ["core/0.moved-3 2026-01-31"],
            CopyRetention.LeftBehind(Catalog.Scan()).Select(left => $"{left.Subject} {left.Expires:yyyy-MM-dd}")
        );
        CleanUp(state, Now.AddDays(31));
        Assert.Empty(Directory.GetFileSystemEntries(Path.GetDirectoryName(Home)!));
    }

    [Theory]
    [InlineData(JobState.Failed, InstanceState.CrashLoop)]
    [InlineData(JobState.Failed, InstanceState.Starting)]
    [InlineData(JobState.Done, InstanceState.Stopped)]
    public void The_source_of_a_move_stays_until_the_instance_has_been_healthy_on_the_target(JobState job, InstanceState status)
    {
        Folders.Ensure(InitialAssignment);
        var state = Unreported(MovedAssignment with { Node = Other }, job);
        state = state with { Jobs = state.Jobs.SetItem(JobId, state.Jobs[JobId].With(MoveJob.Keep, 0)) };

        foreach (var days in new[] { 0, 1, 2, 90 })
        {
            CleanUp(With(state, status), Now.AddDays(days));
            Assert.True(Assert.Single(Catalog.Scan()).AwaitsHealth);
        }

        CleanUp(With(state, InstanceState.Healthy), Now.AddDays(90));
        CleanUp(With(state, InstanceState.Stopped), Now.AddDays(92));
        Assert.Empty(Catalog.Scan());
    }

    [Fact]
    public void A_successful_move_with_no_retention_deletes_its_source_at_once()
    {
        Folders.Ensure(InitialAssignment);
        var state = State(MovedAssignment with { Node = Other }, JobState.Done);
        state = state with { Jobs = state.Jobs.SetItem(JobId, state.Jobs[JobId].With(MoveJob.Keep, 0)) };

        CleanUp(state, Now);
        CleanUp(state, Now.AddSeconds(2));
        Assert.Empty(Catalog.Scan());
    }

    [Fact]
    public void A_retired_home_stays_when_its_instance_was_scaled_away_and_the_node_with_the_newer_home_is_dead()
    {
        Folders.Ensure(InitialAssignment);
        var holder = Nodes.Find(new NodeId("id2"))!;
        var state = State(MovedAssignment with { Node = holder.Id }, JobState.Done);
        CleanUp(state, Now);
        var left = state.Running.OrphanedHomes.Add(Make.Core0, new OrphanedHome(Make.Core0, holder.Id, new(40), JobId));
        state = state with { Running = state.Running with { Assignments = AssignmentTable.Empty, OrphanedHomes = left } };

        CleanUp(state with { Nodes = Nodes.Put(holder with { State = NodeState.Dead }) }, Now.AddDays(2));
        Assert.Single(Catalog.Scan());
    }

    [Fact]
    public void A_standby_outlives_an_empty_home_on_its_own_node_by_a_day()
    {
        Folders.Ensure(InitialAssignment);
        var standby = new StandbyFolder(Paths.Standby(Make.Core0));
        standby.Create();
        HomeMarker.Write(
            Directory.CreateDirectory(standby.TreeOf("a")).FullName,
            "cluster-1",
            InitialAssignment,
            Now.AddDays(-9)
        );
        standby.MarkComplete(new CompleteCopy("a", 1, 0));
        var state = State(InitialAssignment with { HomeMade = true }, JobState.Done);

        CleanUp(state, Now);
        CleanUp(state, Now.AddHours(23));
        Assert.True(Directory.Exists(standby.Path));
        CleanUp(state, Now.AddHours(25));
        Assert.False(Directory.Exists(standby.Path));
    }

    [Fact]
    public void A_home_without_a_marker_that_a_restore_replaced_expires_after_a_day()
    {
        Directory.CreateDirectory(Home);
        Directory.CreateDirectory(Paths.Staging(Make.Core0, JobId));
        new HomeSwapper(Paths, "cluster-1").Put(InitialAssignment, JobId, Now);

        CleanUp(State(InitialAssignment, JobState.Done), Now.AddHours(23));
        Assert.True(Directory.Exists(Paths.MovedAway(Make.Core0, JobId)));
        CleanUp(State(InitialAssignment, JobState.Done), Now.AddHours(25));
        Assert.Equal([Home], Directory.GetFileSystemEntries(Path.GetDirectoryName(Home)!));
    }

    [Fact]
    public void A_replaced_standby_is_deleted_later_unless_the_home_is_down()
    {
        var home = Nodes.Find(new NodeId("id2"))!;
        var assignment = InitialAssignment with { Node = home.Id, Standby = InitialAssignment.Node };
        new StandbyFolder(Paths.Standby(Make.Core0)).Create();

        Assert.Empty(CleanUp(State(assignment, JobState.Done), Now));
        var state = State(assignment with { Standby = Other }, JobState.Done);
        Assert.Contains("until 2026-01-02 12:00", Assert.Single(CleanUp(state, Now)), StringComparison.Ordinal);

        // This node becomes the standby again, so a new retention period starts when it is replaced later.
        Assert.Empty(CleanUp(State(assignment, JobState.Done), Now.AddHours(25)));
        Assert.Contains("until 2026-01-03 14:00", Assert.Single(CleanUp(state, Now.AddHours(26))), StringComparison.Ordinal);
        Assert.Empty(CleanUp(state with { Nodes = Nodes.Put(home with { State = NodeState.Dead }) }, Now.AddHours(51)));
        Assert.Empty(CleanUp(state, Now.AddHours(74)));
        Assert.True(Directory.Exists(Paths.Standby(Make.Core0)));
        Assert.Single(CleanUp(state, Now.AddHours(76)));
        Assert.False(Directory.Exists(Paths.Standby(Make.Core0)));
    }

    /// <summary>
    /// S8: with 'rollback: data' the previous version continues from the pre-update copy, even if the instance has since moved to
    /// the standby node.
    /// </summary>
    [Fact]
    public void The_standby_of_an_instance_that_came_here_stays_while_its_update_may_need_the_copy_in_it()
    {
        Folders.Ensure(InitialAssignment);
        var standby = new StandbyFolder(Paths.Standby(Make.Core0));
        standby.Create();
        Directory.CreateDirectory(standby.TreeOf("a"));
        standby.MarkComplete(new CompleteCopy("a", 1, 0));
        standby.KeepPreUpdateCopy(2);
        var records = Commands.ComponentCommandBuilder.Cluster();
        records.Apply(Commands.ComponentCommandBuilder.Put(Commands.ComponentCommandBuilder.Spec("core")));
        var (component, assignment) = (records.State.Running.Components["core"], InitialAssignment with { HomeMade = true });
        var state = State(assignment, JobState.Done);
        state = state with
        {
            Running = state.Running with
            {
                Statuses = state.Running.Statuses.SetItem(
                    assignment.Instance,
                    new InstanceStatus(
                        assignment.Instance,
                        assignment.Node,
                        assignment.Generation,
                        assignment.RunVersion,
                        assignment.Restart,
                        InstanceState.Healthy,
                        "",
                        0,
                        assignment.Changed
                    )
                ),
            },
        };
        ClusterState During(UpdateStage stage) =>
            state with
            {
                Running = state.Running with
                {
                    Components = state.Running.Components.SetItem(
                        "core",
                        component with
                        {
                            Update = component.Update with { Stage = stage },
                        }
                    ),
                },
            };

        Assert.Empty(CleanUp(During(UpdateStage.Rolling), Now));
        Assert.Single(CleanUp(During(UpdateStage.None), Now));
        Assert.False(Directory.Exists(standby.Path));
    }

    /// <summary>
    /// After all machines were off for a long time, or after a wrong time server, the instance's current data may be lost as
    /// well.
    /// </summary>
    [Fact]
    public void Data_that_expired_while_the_node_was_off_or_by_a_clock_jump_stays_another_day()
    {
        Folders.Ensure(InitialAssignment);
        var state = State(MovedAssignment with { Node = Other }, JobState.Done);
        Assert.Single(CleanUp(state, Now));
        var retired = new CopyRetention(Catalog) { RunningSince = Now.AddDays(14) };

        Assert.Empty(retired.Run(state, Now.AddDays(14)));
        Assert.Empty(retired.Run(state, Now.AddDays(15).AddHours(-1)));
        Assert.Single(retired.Run(state, Now.AddDays(15).AddHours(1)));
    }

    [Fact]
    public void Replaced_data_is_deleted_when_it_expires()
    {
        Folders.Ensure(InitialAssignment);
        var marker = HomeMarker.Read(Home)!;
        foreach (var (name, until) in new[] { ("former-1", Now.AddDays(1)), ("former-2", (DateTimeOffset?)null) })
        {
            (marker with { KeptUntil = until }).Write(Directory.CreateDirectory($"{Home}.{name}").FullName);
        }

        Assert.Contains(
            "0.former-2 until 2026-02-01",
            Assert.Single(CleanUp(State(InitialAssignment, JobState.Done), Now.AddHours(23))),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "0.former-1,",
            Assert.Single(CleanUp(State(InitialAssignment, JobState.Done), Now.AddHours(25))),
            StringComparison.Ordinal
        );
        Assert.Equal((false, true), (Directory.Exists($"{Home}.former-1"), Directory.Exists($"{Home}.former-2")));
    }

    public void Dispose() => _folder.Dispose();

    private CopyCatalog Catalog => new(Paths, "cluster-1", InitialAssignment.Node);

    /// <summary>Runs twice, as a node does within seconds: one pass makes one change to each copy.</summary>
    private List<string> CleanUp(ClusterState state, DateTimeOffset now) =>
        [.. new CopyRetention(Catalog).Run(state, now), .. new CopyRetention(Catalog).Run(state, now)];

    private static ClusterState With(ClusterState state, InstanceState status)
    {
        var assignment = state.Running.Assignments.All.Single();
        var reported = new InstanceStatus(
            assignment.Instance,
            assignment.Node,
            assignment.Generation,
            assignment.RunVersion,
            assignment.Restart,
            status,
            "",
            0,
            assignment.Changed
        );
        return state with
        {
            Running = state.Running with { Statuses = state.Running.Statuses.SetItem(assignment.Instance, reported) },
        };
    }

    private static NodeTable Nodes { get; } =
        Commands.ComponentCommandBuilder.Cluster().State.Nodes is var nodes
            ? nodes.Put(nodes.Find(new NodeId("id2"))! with { Id = InitialAssignment.Node, Name = "here" })
            : NodeTable.Empty;

    private static ClusterState State(Assignment assignment, JobState job) =>
        With(Unreported(assignment, job), InstanceState.Healthy);

    private static ClusterState Unreported(Assignment assignment, JobState job) =>
        ClusterState.Empty with
        {
            Settings = ClusterState.Empty.Settings with { OrphanedDataHours = 720 },
            Nodes = Nodes,
            Jobs = ClusterState.Empty.Jobs.Add(
                JobId,
                MoveJob.Create(Make.Core0, null).With(Job.From, "here") with
                {
                    Id = JobId,
                    State = job,
                }
            ),
            Running = ClusterState.Empty.Running with { Assignments = AssignmentTable.Empty.Put(assignment) },
        };
}
