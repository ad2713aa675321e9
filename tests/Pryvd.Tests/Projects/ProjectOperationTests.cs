using Pryv.V1;
using Pryvd.Api;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Projects;

/// <summary>Every operation on the data of a project covers all of that data, whatever the project's shape, or is refused.</summary>
public sealed class ProjectOperationTests
{
    private const string Table = """
        shape            backup list forget verify protection restore clone    rehearse restore-test drill    erase delete
        plain            all    all  all    all    all        all     all      all      all          all      all   all
        spread           all    all  all    all    all        all     all      all      all          all      all   all
        only-database    all    all  all    all    all        all     all      all      all          all      all   all
        database         all    all  all    all    all        all     all      all      all          all      all   all
        with-uploads     all    all  all    all    all        all     all      all      all          all      all   all
        two-databases    all    all  all    all    all        all     all      all      all          all      all   all
        replicas-removed all    all  all    all    all        all     all      all      all          all      all   all
        volume-removed   all    all  all    all    all        all     all      all      all          all      all   all
        in-namespace     all    all  all    all    all        all     all      all      all          all      all   all
        host-network     all    all  all    all    all        all     isolation isolation isolation  isolation all  all
        """;

    /// <summary>The refusal of a clone that could reach the outside.</summary>
    private const string Isolation = "isolation";

    private static readonly Dictionary<string, Func<ShopCluster, ProjectShape, IEnumerable<string>>> Operations = new()
    {
        ["backup"] = (cluster, shape) =>
            BackupRequest.Resolve(cluster.State, (_, _) => null, new CreateBackupRequest { Subjects = { shape.Project } }),
        ["list"] = List,
        ["forget"] = ForgetAfterPurge,
        ["verify"] = (cluster, shape) => Targets.Resolve(cluster.State.Running, shape.Project).Data,
        ["protection"] = Protection,
        ["restore"] = Restore,
        ["clone"] = (cluster, shape) => Clone(cluster, shape, isRehearsal: false),
        ["rehearse"] = (cluster, shape) => Clone(cluster, shape, isRehearsal: true),
        ["restore-test"] = RestoreTest,
        ["drill"] = Drill,
        ["erase"] = (cluster, shape) =>
            UserStorage
                .InstancesOf(cluster.State, new InstanceId(shape.Project, 0))
                .Select(id => $"{id}")
                .Intersect(DataOf(shape)),
        ["delete"] = Delete,
    };

    /// <summary>The jobs that act on a node, a user or a single instance, or only start such jobs. Every other kind needs a column.</summary>
    private static readonly JobKind[] JobsWithoutProject =
    [
        DrainJob.Kind,
        RollJob.Kind,
        RotateKeysJob.Kind,
        MoveJob.Kind,
        RehomeJob.Kind,
        FailoverJob.Kind,
        SwitchoverJob.Kind,
        DrillJob.Kind,
        RebalanceJob.Kind,
        MaintenanceJob.Kind,
        UserMoveJob.Kind,
        UserTakeoverJob.Kind,
        UserRestoreJob.Kind,
        UserRestoreJob.Verification,
    ];

    private static readonly string[][] Rows =
    [
        .. Table.Split('\n').Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)),
    ];

    public static TheoryData<string> Shapes => [.. ProjectShape.All.Keys];

    [Fact]
    public void Every_shape_and_operation_has_a_cell()
    {
        var columns = JobRules
            .Kinds.Except(JobsWithoutProject)
            .Select(kind => kind == RestoreTestJob.Kind ? "restore-test" : kind.Name)
            .Select(name => name == UserEraseJob.Kind.Name ? "erase" : name);

        Assert.Empty(columns.Except(Operations.Keys));
        Assert.Equal(Operations.Keys, Rows[0].Skip(1));
        Assert.Equal(ProjectShape.All.Keys, Rows.Skip(1).Select(row => row[0]));
        Assert.All(Rows, row => Assert.Equal(Rows[0].Length, row.Length));
    }

    [Theory]
    [MemberData(nameof(Shapes))]
    public void An_operation_covers_all_data_or_is_refused(string name)
    {
        var shape = ProjectShape.All[name];
        var cells = Rows[0].Zip(Rows.Single(row => row[0] == name)).Skip(1);

        Assert.All(cells, cell =>
        {
            var covered = Operations[cell.First](shape.Deploy(), shape).Order(StringComparer.Ordinal);
            Assert.Equal(cell.Second == "all" ? DataOf(shape).Order(StringComparer.Ordinal) : [cell.Second], covered);
        });
    }

    private static string[] DataOf(ProjectShape shape) => shape.Data.Split(' ');

    private static StoredBackup BackupOf(string subject) =>
        new(Convert.ToHexStringLower(System.Text.Encoding.UTF8.GetBytes(subject)), subject, "own", "n1", 1, Time, Size: null);

    private static DateTimeOffset Time => DateTimeOffset.FromUnixTimeMilliseconds(Make.StartMs);

    /// <summary>These backups are from 0.6, and the project was stopped, so they have no log that would show their origin.</summary>
    private static IEnumerable<string> List(ShopCluster cluster, ProjectShape shape)
    {
        var unrelated = $"{shape.Project}.eu";
        cluster.Deploy(
            ProjectShape.FileOf(ProjectShape.Uploads).Replace("shop", "shop.eu", StringComparison.Ordinal),
            shape.Namespace
        );
        return DataOf(shape)
            .Append($"{unrelated}/0")
            .Select(subject => BackupOf(subject).WithProject(cluster.State.Running))
            .Where(backup => backup.IsSelectedBy(shape.Project))
            .Select(backup => backup.Subject);
    }

    private static IEnumerable<string> ForgetAfterPurge(ShopCluster cluster, ProjectShape shape)
    {
        var snapshots = cluster
            .State.Running.Assignments.All.Where(item => item is { Spec.KeepsData: true, Instance.Copy: 0 })
            .Select(item =>
                $$"""
                    {"id": "0a", "time": "2027-01-01T00:00:00Z", "hostname": "{{item.Instance}}",
                     "tags": ["{{StoredBackup.TagOf("own")}}", "{{StoredBackup.ProjectTagOf(item.Spec.ProjectName)}}"]}
                    """
            )
            .ToList();
        Purge(cluster, shape);
        return StoredBackup
            .ReadAll($"[{string.Join(',', snapshots)}]")
            .Select(backup => BackupMessages.FromProto(BackupMessages.ToProto(backup.WithProject(cluster.State.Running))))
            .Where(backup => backup.IsSelectedBy(shape.Project))
            .Select(backup => backup.Subject);
    }

    /// <summary>Returns the instances whose missing backup shows in the project's summary.</summary>
    private static IEnumerable<string> Protection(ShopCluster cluster, ProjectShape shape) =>
        DataOf(shape)
            .Where(missing =>
            {
                var backups = DataOf(shape).Where(other => other != missing).ToDictionary(other => other, _ => Make.StartMs);
                var state = cluster.State with { Backups = cluster.State.Backups.SetItems(backups) };
                var safety = DataSafetyMessages.Create(state, shape.Project, new(state, []))!;
                return safety.BackupMs == 0 && safety.NotBackedUp.Count == Math.Min(1, backups.Count);
            });

    private static IEnumerable<string> Restore(ShopCluster cluster, ProjectShape shape)
    {
        var state = cluster.State;
        var request = new RestoreDataRequest { Target = shape.Project, AtMs = Make.StartMs };
        var onNodes = new ListCopiesReply { Backups = new BackupPolicyInfo { Cluster = "own" } };
        return new RestorePlanner(request, onNodes, [.. DataOf(shape).Select(BackupOf)], Make.StartMs) { Running = state.Running }
            .Plan([ComponentMessages.ToProto(state, state.Running.Components[shape.Project])])
            .Copies.Select(copy => copy.Instance);
    }

    private static IEnumerable<string> Clone(ShopCluster cluster, ProjectShape shape, bool isRehearsal)
    {
        var request = new CreateCloneRequest { Component = shape.Project, Name = $"{shape.Project}-copy" };
        var next = cluster.Read(ProjectShape.FileOf(shape.Versions[^1]), shape.Namespace);
        var parsed = CloneRequest.Parse(cluster.State, request, isRehearsal ? [next] : []);
        return parsed.IsolationObstacle is null ? Fill(cluster, parsed.ToJob(isIsolated: true)) : [Isolation];
    }

    private static IEnumerable<string> RestoreTest(ShopCluster cluster, ProjectShape shape)
    {
        cluster.Apply(Make.Set("cluster", BackupSettings.ToKey, "\"/backups\""));
        cluster.Apply(Make.Set("cluster", SettingRule.RestoreTest.Key, "\"7d\""));
        var nowMs = cluster.State.TimeMs + (30 * 86_400_000L);
        var saved = DataOf(shape).ToDictionary(subject => subject, _ => nowMs);
        var due = TestedRestores.FindDue(cluster.State with { Backups = cluster.State.Backups.SetItems(saved) }, nowMs)!;
        var change = RestoreTestJob.Create(cluster.State, due.Spec, isRoot: true);
        return change.CloneChange is null ? [Isolation] : Fill(cluster, change);
    }

    private static IEnumerable<string> Drill(ShopCluster cluster, ProjectShape shape)
    {
        var spec = cluster.State.Running.Components[shape.Project].Spec;
        if (DrillClones.FindObstacle(spec) is not null)
        {
            return [Isolation];
        }

        if (DrillClones.NameOf(cluster.State, spec) is not { } name)
        {
            Assert.Null(DrillIsolation.FindObstacle(spec));
            return spec.Instances().Select(instance => $"{instance}");
        }

        var request = new CreateCloneRequest { Component = shape.Project, Name = name };
        return Fill(cluster, CloneRequests.Parse(cluster.State, request).ToJob(isIsolated: true));
    }

    /// <summary>Runs a job until its clone may start, and returns the instances whose data it has fetched.</summary>
    private static List<string> Fill(ShopCluster cluster, JobChange start)
    {
        var folders = start.CloneChange!.Spec!.Parts.SelectMany(part => part.Folders.Values).ToList();
        Assert.Equal(folders.Distinct(), folders);

        var fetched = new List<string>();
        var change = start;
        for (var round = 0; round < 50; round++)
        {
            if (change is not null)
            {
                var reply = cluster.Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));
                Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
            }

            cluster.Plan();
            var job = cluster.State.Jobs.Values.Last();
            var clone = new InstanceId(start.CloneChange.Name, 0);
            if (job.Step == "start")
            {
                return fetched;
            }

            Assert.False(
                job.Work is not null && cluster.State.Running.Assignments.Find(clone)!.Wanted,
                "started without its data"
            );
            if (job.Work?.Action == JobWork.Fetch)
            {
                fetched.Add($"{CloneJob.OriginOf(job, clone)}");
            }

            var input = new StepInput { State = cluster.State, ResultOf = work => new WorkResult(work.Id, WorkState.Done, "0a") };
            change = JobRules.Next(job, input);
        }

        throw new TimeoutException($"{cluster.State.Jobs.Values.Last()}");
    }

    private static IEnumerable<string> Delete(ShopCluster cluster, ProjectShape shape)
    {
        Purge(cluster, shape);
        Assert.Empty(cluster.State.Running.Components);
        return DataOf(shape).Where(instance => cluster.State.Running.EmptyFrom(instance.Split('/')[0]) > 0);
    }

    private static void Purge(ShopCluster cluster, ProjectShape shape)
    {
        var deletion = ComponentCommandBuilder.Delete(shape.Project);
        deletion.DeleteComponent.Data = DataRetention.Purged.Word();
        Assert.Equal(ReplyCodes.Ok, cluster.Apply(deletion).Code);
        cluster.Settle();
    }
}
