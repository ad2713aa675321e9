using System.Collections.Immutable;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Data;

public sealed class CopyCatalogTests : IDisposable
{
    private const string Cluster = "cluster-1";
    private static readonly Assignment Order = Make.Assignment(Make.Core0, 7);
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly TemporaryFolder _folder = new();

    private AgentPaths Paths => new(_folder.Path);

    private CopyCatalog Catalog => new(Paths, Cluster, Order.Node);

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("core/0", CopyRole.Home, "core/0", 0)]
    [InlineData("core/10.1", CopyRole.Home, "core/10.1", 0)]
    [InlineData("core/0.1.standby", CopyRole.Standby, "core/0.1", 0)]
    [InlineData("core/0.moving-12", CopyRole.Staging, "core/0", 12)]
    [InlineData("core/0.copying-12", CopyRole.Staging, "core/0", 12)]
    [InlineData("core/0.moved-17", CopyRole.Retired, "core/0", 17)]
    [InlineData("core/0.former-2", CopyRole.Retired, "core/0", 0)]
    [InlineData("core/0.moved-17.purged-1", CopyRole.Trash, "core/0", 0)]
    [InlineData("db.moved-1/0", CopyRole.Home, "db.moved-1/0", 0)]
    [InlineData("db.purged-1/0", CopyRole.Home, "db.purged-1/0", 0)]
    [InlineData("core/0.moved-17.bak", CopyRole.Orphaned, "core/0", 0)]
    [InlineData("core/0.standby2", CopyRole.Orphaned, "core/0", 0)]
    [InlineData("core/0.purged-by-me", CopyRole.Orphaned, "core/0", 0)]
    [InlineData("core/0.moved-99999999999999999999", CopyRole.Orphaned, "core/0", 0)]
    [InlineData("core/0.history-100-200", CopyRole.History, "core/0", 0)]
    [InlineData("core/0.history-100", CopyRole.Orphaned, "core/0", 0)]
    [InlineData("core/0.history-old-200", CopyRole.Orphaned, "core/0", 0)]
    [InlineData("core/old", CopyRole.Orphaned, "", 0)]
    [InlineData("My Files/0", CopyRole.Orphaned, "", 0)]
    public void The_name_of_a_folder_gives_its_role(string folder, CopyRole role, string instance, long job)
    {
        var copy = CopyCatalog.Classify(Order.Node, folder);
        Assert.Equal((role, instance, job), (copy.Role, $"{copy.Instance}", copy.Job));
    }

    [Theory]
    [InlineData(null, CopyReason.NoMarker)]
    [InlineData("{ nonsense", CopyReason.Unreadable)]
    [InlineData("""{"ClusterId":"other","Instance":"core/0"}""", CopyReason.Foreign)]
    [InlineData("""{"ClusterId":"cluster-1","Instance":"web/0"}""", CopyReason.Foreign)]
    public void A_home_without_its_own_marker_is_an_orphan(string? marker, CopyReason reason)
    {
        var home = Directory.CreateDirectory(Paths.Home(Make.Core0)).FullName;
        if (marker is not null)
        {
            File.WriteAllText($"{home}/{HomeMarker.FileName}", marker);
        }

        var copy = Assert.Single(Catalog.Scan());
        Assert.Equal((CopyRole.Orphaned, reason), (copy.Role, copy.Reason));
    }

    [Fact]
    public void A_pre_update_copy_is_listed_and_deleted_apart_from_its_standby()
    {
        var standby = StandbyWithPreUpdateCopy();
        Assert.Equal([(CopyRole.Standby, "b", 2_000), (CopyRole.PreUpdate, "a", 1_000)], Catalog.Scan().Select(Summary));

        Assert.True(new CopyRetention(Catalog).Delete(Catalog.Scan()[1]));
        Assert.Equal([(CopyRole.Standby, "b", 2_000)], Catalog.Scan().Select(Summary));
        Assert.False(Directory.Exists(standby.TreeOf("a")));
    }

    [Fact]
    public void After_a_failover_the_pre_update_copy_remains_and_a_new_tree_is_not_taken_for_complete()
    {
        var standby = StandbyWithPreUpdateCopy();
        standby.Take(5);
        Directory.Move(standby.TreeOf("b"), _folder.In("home"));

        standby.Create();
        Directory.CreateDirectory(standby.TreeOf(standby.Next));
        Assert.Equal([(CopyRole.Standby, "", 0), (CopyRole.PreUpdate, "a", 1_000)], Catalog.Scan().Select(Summary));
    }

    [Fact]
    public async Task A_copy_without_a_recorded_time_is_dated_by_its_newest_file()
    {
        var folder = Directory.CreateDirectory(Paths.MovedAway(Make.Core0, 3)).FullName;
        await File.WriteAllBytesAsync($"{folder}/data", [.. Enumerable.Repeat((byte)1, 100_000)]);
        File.SetLastWriteTimeUtc($"{folder}/data", Now.UtcDateTime);
        HomeMarker.Write(folder, Cluster, Order, Now);

        var copy = await Catalog.MeasureAsync(Assert.Single(Catalog.Scan()), long.MaxValue, CancellationToken.None);
        Assert.Equal(Now.ToUnixTimeMilliseconds(), copy.TimeMs);
        Assert.InRange(copy.Bytes!.Value, 1, 200_000);
    }

    [Fact]
    public void A_folder_that_was_replaced_after_the_scan_is_not_deleted()
    {
        var folder = Directory.CreateDirectory($"{Paths.Home(Make.Core0)}.former-1").FullName;
        CopyStore.SetTerms(folder, new RetentionTerms(CopyReason.Replaced, ExpiresMs: 1));
        var scanned = Assert.Single(Catalog.Scan());
        Directory.Move(folder, _folder.In("elsewhere"));
        Directory.CreateDirectory(folder);

        Assert.False(new CopyRetention(Catalog).Delete(scanned));
        Assert.Null(Assert.Single(Catalog.Scan()).ExpiresMs);
    }

    [Theory]
    [InlineData(InstanceState.Healthy, DeleteVerdict.Live, DeleteVerdict.Allowed)]
    [InlineData(InstanceState.CrashLoop, DeleteVerdict.Live, DeleteVerdict.LastGoodCopy)]
    public void An_operator_cannot_delete_the_live_home_and_is_warned_about_the_last_good_copy(
        InstanceState health,
        DeleteVerdict ofHome,
        DeleteVerdict ofRetired
    )
    {
        var status = new InstanceStatus(Order.Instance, Order.Node, Order.Generation, 1, 0, health, "", 0, Order.Changed);
        var running = ComponentTables.Empty with
        {
            Assignments = AssignmentTable.Empty.Put(Order),
            Statuses = ComponentTables.Empty.Statuses.Add(Order.Instance, status),
        };
        var state = ClusterState.Empty with { Running = running };
        var home = CopyCatalog.Classify(Order.Node, "core/0") with { HasMarker = true };
        var newer = CopyCatalog.Classify(new NodeId("other"), "core/0.moved-9") with { HasMarker = true, TimeMs = 2 };
        var older = newer with { Folder = "core/0.moved-3", TimeMs = 1 };

        Assert.Equal(ofHome, CopyPolicy.CheckDelete(state, home, [home, newer, older]));
        Assert.Equal(ofRetired, CopyPolicy.CheckDelete(state, newer, [home, newer, older]));
        Assert.Equal(DeleteVerdict.Allowed, CopyPolicy.CheckDelete(state, older, [newer, older]));
        Assert.Equal(DeleteVerdict.LastGoodCopy, CopyPolicy.CheckDelete(state, newer, [newer, older]));

        var ofUnknownAge = newer with { TimeMs = 0 };
        Assert.Equal(DeleteVerdict.LastGoodCopy, CopyPolicy.CheckDelete(state, ofUnknownAge, [ofUnknownAge, older]));
    }

    [Theory]
    [InlineData("backup", DeleteVerdict.Allowed)]
    [InlineData("restore", DeleteVerdict.InUse)]
    public void A_retired_copy_can_be_deleted_during_a_backup(string kind, DeleteVerdict expected)
    {
        var job = new Job
        {
            Id = 20,
            Kind = kind,
            Step = "",
            State = JobState.Running,
            Subjects = [$"instance/{Order.Instance}"],
            Values = ImmutableSortedDictionary<string, string>.Empty,
        };
        var state = ClusterState.Empty with
        {
            Running = ComponentTables.Empty with { Assignments = AssignmentTable.Empty.Put(Order) },
            Jobs = ClusterState.Empty.Jobs.Add(job.Id, job),
        };
        var newer = CopyCatalog.Classify(Order.Node, "core/0.moved-9") with { HasMarker = true, TimeMs = 2 };
        var older = newer with { Folder = "core/0.moved-3", TimeMs = 1 };

        Assert.Equal(expected, CopyPolicy.CheckDelete(state, older, [newer, older]));
    }

    private static (CopyRole, string, long) Summary(DataCopy copy) => (copy.Role, copy.Tree, copy.TimeMs);

    private StandbyFolder StandbyWithPreUpdateCopy()
    {
        var standby = new StandbyFolder(Paths.Standby(Make.Core0));
        standby.Create();
        HomeMarker.Write(Directory.CreateDirectory(standby.TreeOf("a")).FullName, Cluster, Order, Now);
        HomeMarker.Write(Directory.CreateDirectory(standby.TreeOf("b")).FullName, Cluster, Order, Now);
        File.WriteAllText(
            $"{standby.Path}/whole",
            """{"Tree":"b","MomentMs":2000,"Kept":{"Tree":"a","MomentMs":1000,"Version":2}}"""
        );
        return standby;
    }
}
