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
    private const long Number = 17;
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly NodeId Other = new("other");

    private readonly TemporaryFolder _folder = new();

    private AgentPaths Paths => new(_folder.Path);

    private string Home => Paths.Home(Make.Core0);

    private string Copied => CopiedHome.Begin(Paths, Make.Core0, Number);

    private HomeFolders Folders => new(Paths, "cluster-1", TimeProvider.System);

    private static Assignment Order => Make.Assignment(Make.Core0, 7);

    private static Assignment MovedOrder => Order with { Generation = 30, HomeMade = true, HomeJob = Number };

    [Fact]
    public void A_home_that_was_given_away_is_put_aside_also_by_a_node_that_was_off_meanwhile_and_deleted_later()
    {
        Folders.Make(Order);
        File.WriteAllText($"{Home}/data", "old");
        var state = State(MovedOrder with { Node = Other }, JobState.Done);

        Assert.Contains("homes/core/0.moved-17 until 2026-01-02 12:00", Assert.Single(Tidy(state, Now)), StringComparison.Ordinal);
        Assert.Equal(HomeList.Empty, Folders.All());
        Assert.Equal("old", File.ReadAllText($"{Home}.moved-17/data"));
        Assert.Empty(Tidy(state, Now.AddHours(23)));
        Assert.Single(Tidy(state, Now.AddHours(25)));
        Assert.Empty(Directory.GetDirectories(Path.GetDirectoryName(Home)!));
    }

    /// <summary>
    /// The old home may be the last copy, and the data that the instance would otherwise continue with may be older.
    /// </summary>
    [Fact]
    public void A_former_home_is_kept_while_the_node_that_has_the_home_is_silent_and_for_a_while_after_that()
    {
        Folders.Make(Order);
        var holder = Nodes.Find(new NodeId("id2"))!;
        var state = State(MovedOrder with { Node = holder.Id }, JobState.Done);

        Assert.Single(Tidy(state, Now));
        Assert.Empty(Tidy(state with { Nodes = Nodes.Put(holder with { State = NodeState.Dead }) }, Now.AddHours(25)));
        Assert.Empty(Tidy(state, Now.AddHours(48)));
        Assert.Single(Tidy(state, Now.AddHours(50)));
    }

    /// <summary>S7: operators need the old home to recover the instance, possibly days later.</summary>
    [Fact]
    public void A_former_home_is_named_and_stays_when_the_node_of_the_present_one_was_taken_out()
    {
        Folders.Make(Order);
        var holder = Nodes.Find(new NodeId("id2"))!;
        var state = State(MovedOrder with { Node = holder.Id }, JobState.Done);
        Assert.Single(Tidy(state, Now));

        Assert.Contains("until 2026-01-31", Assert.Single(Tidy(state with { Nodes = Nodes.Put(holder with { State = NodeState.Decommissioned }) }, Now)), StringComparison.Ordinal);
        Assert.Equal(["core/0.moved-17 2026-01-31"], CopyRetention.LeftBehind(Catalog.Scan()).Select(left => $"{left.Subject} {left.Expires:yyyy-MM-dd}"));
    }

    /// <summary>
    /// S7: the instance continued elsewhere from a backup or with no data, so the later writes exist only here.
    /// </summary>
    [Fact]
    public void A_home_that_nobody_copied_is_put_aside_named_and_kept_for_longer()
    {
        Folders.Make(Order);
        File.WriteAllText($"{Home}/data", "newest");
        var state = State(MovedOrder with { Node = Other }, JobState.Done);
        state = state with { Jobs = state.Jobs.SetItem(Number, RehomeJob.Of(Make.Core0, null) with { Id = Number, State = JobState.Done }) };

        Assert.Contains("homes/core/0.moved-17 until 2026-01-31", Assert.Single(Tidy(state, Now)), StringComparison.Ordinal);
        Assert.Equal(["core/0.moved-17 2026-01-31"], CopyRetention.LeftBehind(Catalog.Scan()).Select(left => $"{left.Subject} {left.Expires:yyyy-MM-dd}"));
        Assert.Empty(Tidy(state, Now.AddDays(29)));
        Assert.Equal("newest", File.ReadAllText($"{Home}.moved-17/data"));
        Assert.Single(Tidy(state, Now.AddDays(31)));
        Assert.False(Directory.Exists($"{Home}.moved-17"));
    }

    /// <summary>
    /// S7: the data was moved and then lost on the new node. The backup that replaced it may be older than this copy.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_home_that_went_along_and_was_lost_later_is_kept_as_one_that_nobody_copied(bool wasOff)
    {
        Folders.Make(Order);
        var moved = State(MovedOrder with { Node = Other }, JobState.Done);
        var state = State(MovedOrder with { Node = Other, HomeJob = Number + 1 }, JobState.Done);
        state = state with { Jobs = state.Jobs.Add(Number + 1, RehomeJob.Of(Make.Core0, null) with { Id = Number + 1, State = JobState.Done }) };
        if (!wasOff)
        {
            Assert.Contains("until 2026-01-02", Assert.Single(Tidy(moved, Now)), StringComparison.Ordinal);
        }

        Assert.Contains("until 2026-01-31", Assert.Single(Tidy(state, Now)), StringComparison.Ordinal);
        Assert.Equal([$"core/0.moved-{(wasOff ? Number + 1 : Number)} 2026-01-31"], CopyRetention.LeftBehind(Catalog.Scan()).Select(left => $"{left.Subject} {left.Expires:yyyy-MM-dd}"));
        Assert.Empty(Tidy(state, Now.AddDays(29)));
    }

    [Fact]
    public void A_home_stays_where_the_cluster_says_that_it_is_or_knows_nothing_newer()
    {
        Folders.Make(Order);

        Assert.Empty(Tidy(State(Order, JobState.Failed), Now));
        Assert.Empty(Tidy(State(MovedOrder, JobState.Running), Now));
        Assert.Empty(Tidy(State(Order with { Node = Other }, JobState.Running), Now));
        Assert.Empty(Tidy(ClusterState.Empty, Now));
        Assert.True(Directory.Exists(Home));
    }

    [Fact]
    public void A_copy_is_deleted_when_its_job_is_over_unless_the_job_gave_the_home_to_this_node()
    {
        var copied = Directory.CreateDirectory(Copied).FullName;

        Assert.Empty(Tidy(State(Order with { Node = Other }, JobState.Running), Now));
        Assert.Empty(Tidy(State(MovedOrder, JobState.Done), Now));
        Assert.Single(Tidy(State(Order with { Node = Other }, JobState.Failed), Now));
        Assert.False(Directory.Exists(Path.GetDirectoryName(copied)));
    }

    [Fact]
    public void A_copy_becomes_the_home_when_it_was_given_to_this_node_and_an_older_one_never_does()
    {
        Folders.Make(Order);
        File.WriteAllText($"{Home}/data", "old");
        Assert.Contains("older copy", Assert.Throws<DataLostException>(() => Folders.Make(MovedOrder)).Message, StringComparison.Ordinal);

        Directory.CreateDirectory(Copied);
        File.WriteAllText($"{Copied}/data", "new");
        Assert.Contains("former-1", Folders.Make(MovedOrder), StringComparison.Ordinal);
        Assert.Equal("new", File.ReadAllText($"{Home}/data"));
        Assert.Null(Folders.Make(MovedOrder));
        Assert.Empty(Directory.GetFileSystemEntries(Path.GetDirectoryName(Home)!, "*copy*"));
    }

    /// <summary>rsync sets the owner of each file immediately, while it still writes other files in the same folder.</summary>
    [Fact]
    public void Only_the_daemon_can_enter_the_folder_of_a_copy_also_of_one_that_an_earlier_version_began()
    {
        Directory.CreateDirectory(Paths.Arriving(Make.Core0, Number));
        File.WriteAllText($"{Paths.Arriving(Make.Core0, Number)}/data", "begun");

        Assert.Equal("begun", File.ReadAllText($"{Copied}/data"));
        Assert.Equal("begun", File.ReadAllText($"{Home}.copy-17/data"));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(Path.GetDirectoryName(Copied)!));
    }

    [Fact]
    public void A_retired_home_with_a_damaged_marker_is_kept_like_one_that_was_left_behind()
    {
        var folder = Directory.CreateDirectory(Paths.Departed(Make.Core0, 3)).FullName;
        File.WriteAllText($"{folder}/{HomeMarker.FileName}", "{ nonsense");
        var state = State(MovedOrder with { Node = Other }, JobState.Done);

        Tidy(state, Now);
        Assert.Equal(["core/0.moved-3 2026-01-31"], CopyRetention.LeftBehind(Catalog.Scan()).Select(left => $"{left.Subject} {left.Expires:yyyy-MM-dd}"));
        Tidy(state, Now.AddDays(31));
        Assert.Empty(Directory.GetFileSystemEntries(Path.GetDirectoryName(Home)!));
    }

    [Theory]
    [InlineData(JobState.Failed, InstanceState.CrashLoop)]
    [InlineData(JobState.Failed, InstanceState.Starting)]
    [InlineData(JobState.Done, InstanceState.Stopped)]
    public void The_source_of_a_move_stays_until_the_instance_has_been_healthy_on_the_target(JobState job, InstanceState status)
    {
        Folders.Make(Order);
        var state = Unreported(MovedOrder with { Node = Other }, job);
        state = state with { Jobs = state.Jobs.SetItem(Number, state.Jobs[Number].With(MoveJob.Keep, "0")) };

        foreach (var days in new[] { 0, 1, 2, 90 })
        {
            Tidy(With(state, status), Now.AddDays(days));
            Assert.True(Assert.Single(Catalog.Scan()).AwaitsHealth);
        }

        Tidy(With(state, InstanceState.Healthy), Now.AddDays(90));
        Tidy(With(state, InstanceState.Stopped), Now.AddDays(92));
        Assert.Empty(Catalog.Scan());
    }

    [Fact]
    public void A_successful_move_with_no_retention_deletes_its_source_at_once()
    {
        Folders.Make(Order);
        var state = State(MovedOrder with { Node = Other }, JobState.Done);
        state = state with { Jobs = state.Jobs.SetItem(Number, state.Jobs[Number].With(MoveJob.Keep, "0")) };

        Tidy(state, Now);
        Tidy(state, Now.AddSeconds(2));
        Assert.Empty(Catalog.Scan());
    }

    [Fact]
    public void A_retired_home_stays_when_its_instance_was_scaled_away_and_the_node_with_the_newer_home_is_dead()
    {
        Folders.Make(Order);
        var holder = Nodes.Find(new NodeId("id2"))!;
        var state = State(MovedOrder with { Node = holder.Id }, JobState.Done);
        Tidy(state, Now);
        var left = state.Running.LeftHomes.Add(Make.Core0, new LeftHome(Make.Core0, holder.Id, new(40), Number));
        state = state with { Running = state.Running with { Assignments = AssignmentTable.Empty, LeftHomes = left } };

        Tidy(state with { Nodes = Nodes.Put(holder with { State = NodeState.Dead }) }, Now.AddDays(2));
        Assert.Single(Catalog.Scan());
    }

    [Fact]
    public void A_standby_outlives_an_empty_home_on_its_own_node_by_a_day()
    {
        Folders.Make(Order);
        var standby = new StandbyFolder(Paths.Standby(Make.Core0));
        standby.Make();
        HomeMarker.Write(Directory.CreateDirectory(standby.TreeOf("a")).FullName, "cluster-1", Order, Now.AddDays(-9));
        standby.Note(new WholeTree("a", 1, 0));
        var state = State(Order with { HomeMade = true }, JobState.Done);

        Tidy(state, Now);
        Tidy(state, Now.AddHours(23));
        Assert.True(Directory.Exists(standby.Path));
        Tidy(state, Now.AddHours(25));
        Assert.False(Directory.Exists(standby.Path));
    }

    [Fact]
    public void A_home_without_a_marker_that_a_restore_replaced_expires_after_a_day()
    {
        Directory.CreateDirectory(Home);
        Directory.CreateDirectory(Paths.Arriving(Make.Core0, Number));
        new RestoredHomes(Paths, "cluster-1").Put(Order, Number, Now);

        Tidy(State(Order, JobState.Done), Now.AddHours(23));
        Assert.True(Directory.Exists(Paths.Departed(Make.Core0, Number)));
        Tidy(State(Order, JobState.Done), Now.AddHours(25));
        Assert.Equal([Home], Directory.GetFileSystemEntries(Path.GetDirectoryName(Home)!));
    }

    [Fact]
    public void A_standby_that_another_node_keeps_now_is_deleted_later_unless_the_home_is_away()
    {
        var home = Nodes.Find(new NodeId("id2"))!;
        var held = Order with { Node = home.Id, Standby = Order.Node };
        new StandbyFolder(Paths.Standby(Make.Core0)).Make();

        Assert.Empty(Tidy(State(held, JobState.Done), Now));
        var state = State(held with { Standby = Other }, JobState.Done);
        Assert.Contains("until 2026-01-02 12:00", Assert.Single(Tidy(state, Now)), StringComparison.Ordinal);

        // This node becomes the standby again, so a new retention period starts when it is replaced later.
        Assert.Empty(Tidy(State(held, JobState.Done), Now.AddHours(25)));
        Assert.Contains("until 2026-01-03 14:00", Assert.Single(Tidy(state, Now.AddHours(26))), StringComparison.Ordinal);
        Assert.Empty(Tidy(state with { Nodes = Nodes.Put(home with { State = NodeState.Dead }) }, Now.AddHours(51)));
        Assert.Empty(Tidy(state, Now.AddHours(74)));
        Assert.True(Directory.Exists(Paths.Standby(Make.Core0)));
        Assert.Single(Tidy(state, Now.AddHours(76)));
        Assert.False(Directory.Exists(Paths.Standby(Make.Core0)));
    }

    /// <summary>
    /// S8: with 'rollback: data' the previous version continues from the pre-update copy, even if the instance has since moved to
    /// the standby node.
    /// </summary>
    [Fact]
    public void The_standby_of_an_instance_that_came_here_stays_while_its_update_may_need_the_copy_in_it()
    {
        Folders.Make(Order);
        var standby = new StandbyFolder(Paths.Standby(Make.Core0));
        standby.Make();
        Directory.CreateDirectory(standby.TreeOf("a"));
        standby.Note(new WholeTree("a", 1, 0));
        standby.Keep(2, hasRun: true);
        var records = Commands.MakeRunning.Cluster();
        records.Apply(Commands.MakeRunning.Put(Commands.MakeRunning.Spec("core")));
        var (component, held) = (records.State.Running.Components["core"], Order with { HomeMade = true });
        var state = State(held, JobState.Done);
        state = state with { Running = state.Running with { Statuses = state.Running.Statuses.SetItem(held.Instance, new InstanceStatus(held.Instance, held.Node, held.Generation, held.RunVersion, held.Restart, InstanceState.Healthy, "", 0, held.Changed)) } };
        ClusterState During(UpdateStage stage) => state with { Running = state.Running with { Components = state.Running.Components.SetItem("core", component with { Update = component.Update with { Stage = stage } }) } };

        Assert.Empty(Tidy(During(UpdateStage.Rolling), Now));
        Assert.Single(Tidy(During(UpdateStage.None), Now));
        Assert.False(Directory.Exists(standby.Path));
    }

    /// <summary>
    /// After all machines were off for a long time, or after a wrong time server, the instance's current data may be lost as
    /// well.
    /// </summary>
    [Fact]
    public void What_ended_while_the_node_was_off_or_by_a_leap_of_time_stays_for_another_day()
    {
        Folders.Make(Order);
        var state = State(MovedOrder with { Node = Other }, JobState.Done);
        Assert.Single(Tidy(state, Now));
        var former = new CopyRetention(Catalog) { RunningSince = Now.AddDays(14) };

        Assert.Empty(former.Run(state, Now.AddDays(14)));
        Assert.Empty(former.Run(state, Now.AddDays(15).AddHours(-1)));
        Assert.Single(former.Run(state, Now.AddDays(15).AddHours(1)));
    }

    [Fact]
    public void Data_that_was_given_up_for_other_data_is_deleted_when_its_time_is_over()
    {
        Folders.Make(Order);
        var marker = HomeMarker.Read(Home)!;
        foreach (var (name, until) in new[] { ("former-1", Now.AddDays(1)), ("former-2", (DateTimeOffset?)null) })
        {
            (marker with { KeptUntil = until }).Write(Directory.CreateDirectory($"{Home}.{name}").FullName);
        }

        Assert.Contains("0.former-2 until 2026-02-01", Assert.Single(Tidy(State(Order, JobState.Done), Now.AddHours(23))), StringComparison.Ordinal);
        Assert.Contains("0.former-1,", Assert.Single(Tidy(State(Order, JobState.Done), Now.AddHours(25))), StringComparison.Ordinal);
        Assert.Equal((false, true), (Directory.Exists($"{Home}.former-1"), Directory.Exists($"{Home}.former-2")));
    }

    public void Dispose() => _folder.Dispose();

    private CopyCatalog Catalog => new(Paths, "cluster-1", Order.Node);

    /// <summary>Runs twice, as a node does within seconds: one pass makes one change to each copy.</summary>
    private List<string> Tidy(ClusterState state, DateTimeOffset now) =>
        [.. new CopyRetention(Catalog).Run(state, now), .. new CopyRetention(Catalog).Run(state, now)];

    private static ClusterState With(ClusterState state, InstanceState status)
    {
        var held = state.Running.Assignments.All.Single();
        var reported = new InstanceStatus(held.Instance, held.Node, held.Generation, held.RunVersion, held.Restart, status, "", 0, held.Changed);
        return state with { Running = state.Running with { Statuses = state.Running.Statuses.SetItem(held.Instance, reported) } };
    }

    private static NodeTable Nodes { get; } = Commands.MakeRunning.Cluster().State.Nodes is var nodes
        ? nodes.Put(nodes.Find(new NodeId("id2"))! with { Id = Order.Node, Name = "here" })
        : NodeTable.Empty;

    private static ClusterState State(Assignment held, JobState job) => With(Unreported(held, job), InstanceState.Healthy);

    private static ClusterState Unreported(Assignment held, JobState job) => ClusterState.Empty with
    {
        Nodes = Nodes,
        Jobs = ClusterState.Empty.Jobs.Add(Number, MoveJob.Of(Make.Core0, null, ("from", "here")) with { Id = Number, State = job }),
        Running = ClusterState.Empty.Running with { Assignments = AssignmentTable.Empty.Put(held) },
    };
}
