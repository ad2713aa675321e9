using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Networking;
using Pryvd.Model.Users;
using Pryvd.Operations;
using Simulation.Components;

namespace Simulation.DeadEnds;

/// <summary>A project, and an operation on it that ends by itself if nothing fails.</summary>
/// <param name="Instance">The instance whose machines matter most.</param>
internal sealed record JobScenario(string Name, InstanceId Instance, Action<JobCluster> Deploy, Action<JobCluster> Start)
{
    private const string Shop = """
        component: shop
        home: move
        parts:
          db: { image: "postgres:17", data: { pgdata: /var/lib/postgresql/data }, replicas: 3 }
          web: { image: web, data: { uploads: /uploads }, after: { db: healthy } }
        """;

    private static readonly UserName Ana = UserName.Parse("ana", out _)!;
    private static readonly InstanceId Core = new("core", 0);
    private static readonly InstanceId OtherCore = new("core", 1);
    private static readonly InstanceId Files = new("shop", 0);
    private static readonly InstanceId Database = new("shop.db", 0);

    public static readonly IReadOnlyList<JobScenario> All =
    [
        OnCore("move", _ => MoveJob.Create(Core, to: null)),
        OnCore("backup", cluster => BackupJob.Create(cluster.State, BackupJob.Everything(cluster.State))),
        OnCore("verify", _ => RestoreJob.Create([Core], new BackupSource(AdviceFollower.Backup), isTest: true)),
        OnCore("user move", cluster =>
            UserMoveJob.Create(FindAna(cluster), OtherCore, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5))
        ),
        new("user takeover", OtherCore, DeployReplicaAndKillHome, cluster =>
            cluster.Put(
                UserTakeoverJob
                    .Create(cluster.State, [new UserPromotion(FindAna(cluster), OtherCore, 1)], isMachineOff: true)
                    .Single()
            )
        ),
        OnCore("user erase", cluster => UserEraseJob.Create(cluster.State, Core.Component, Ana, [Core])),
        OnCore("user restore", _ => UserRestoreJob.Create(Ana, Core, AdviceFollower.Backup, isNew: false, isTest: false)),
        OnCore("user verify", _ => UserRestoreJob.Create(Ana, Core, AdviceFollower.Backup, isNew: false, isTest: true)),
        new("restore", Core, DeployCore, cluster => AdviceFollower.Restore(cluster, Core)),
        new("restore with a standby", Core, DeployWithStandby, cluster => AdviceFollower.Restore(cluster, Core)),
        new("restore that does not start", Core, DeployWithStandby, cluster => RestoreBadData(cluster, Core))
        {
            Outcome = JobState.Failed,
        },
        new("rehome", Core, DeployAndLoseMachine, cluster => cluster.Put(RehomeJob.Create(Core, to: null))),
        new("failover", Core, DeployAndKillHome, cluster => cluster.Put(FailoverJob.Create(Core, machineOff: true))),
        new("drain", Core, DeployWithStandby, Drain),
        new("drill", Core, DeployBehindProxy, cluster => cluster.Put(DrillJob.Create(Core.Component, Core.Component))),
        new("rebalance", Core, DeployAwayFromChosenNode, cluster => cluster.Put(RebalanceJob.Create())),
        new("clone", Core, DeployCore, cluster => cluster.Put(CreateClone(cluster))),
        new("rehearsal", Core, DeployCore, Rehearse),
        new("restore test", Core, DeployCore, cluster =>
            cluster.Put(RestoreTestJob.Create(cluster.State, SpecOf(cluster), isRoot: true))
        ),
        new("skipped restore test", Core, DeployCore, cluster =>
            cluster.Put(RestoreTestJob.Create(cluster.State, SpecOf(cluster), isRoot: false))
        ),
        new("roll", Core, DeployCore, Roll),
        new("maintenance", Core, DeployOutdated, OpenWindow),
        new("rebalance in a window", Core, DeployAwayFromChosenNode, OpenWindow),
        new("switchover", Database, DeployShop, cluster =>
            cluster.Put(SwitchoverJob.Create(Primary(cluster), Followers(cluster), to: null))
        ),
        new("drill of a database", Database, DeployShop, cluster => cluster.Put(DrillJob.Create(Files.Component, "shop/db"))),
        new("move of a primary", Database, DeployShop, MovePrimary),
        new("restore of a project", Database, DeployShop, RestoreProject),
        new("restore of a database that does not start", Database, DeployShop, cluster => RestoreBadData(cluster, Database))
        {
            Outcome = JobState.Failed,
        },
        new("key rotation", Database, DeployWithKeys, cluster => cluster.Put(RotateKeysJob.Create(ByteString.Empty))),
    ];

    public JobState Outcome { get; init; } = JobState.Done;

    private static JobScenario OnCore(string name, Func<JobCluster, Job> create) =>
        new(name, Core, DeployCore, cluster => cluster.Put(create(cluster)));

    private static void DeployCore(JobCluster cluster) => DeployCore(cluster, HomePolicy.Wait, count: 2);

    private static void DeployWithStandby(JobCluster cluster) => DeployCore(cluster, HomePolicy.Standby, count: 1);

    private static void DeployCore(JobCluster cluster, HomePolicy home, int count)
    {
        cluster.Run.RaiseVersion();
        cluster.Run.Put(
            new ComponentSpec
            {
                Name = Core.Component,
                Count = count,
                Command = ["run"],
                Home = home,
                Hooks = new SortedDictionary<string, HookSpec>(
                    UserMoveJob.Hooks.ToDictionary(hook => hook, hook => new HookSpec([hook], 1_000))
                ),
            }
        );
        cluster.Pass(10_000);
        var repository = new VarWrite
        {
            Scope = "cluster",
            Key = Pryvd.Model.BackupSettings.ToKey,
            Json = ByteString.CopyFromUtf8("\"/backups\""),
        };
        var user = new UserRecord { Name = Ana.Text, Home = Core.Ordinal };
        cluster.Commit(new CommandEnvelope { SetVars = new SetVars { Writes = { repository } } });
        cluster.Commit(
            new CommandEnvelope
            {
                AddUsers = new AddUsers { Component = Core.Component, Users = { user } },
            }
        );
        HomeOf(cluster).Disk.Users[Core] = new SimUser([], IsFrozen: false);
    }

    /// <summary>A drill visits the project's URLs through a proxy.</summary>
    private static void DeployBehindProxy(JobCluster cluster)
    {
        DeployWithStandby(cluster);
        cluster.Run.Put(
            SpecOf(cluster) with
            {
                Ports = [new PortSpec("http", null)],
                Routes = [new RouteSpec("core.example", "http")],
            }
        );
        cluster.Run.Put(
            new ComponentSpec
            {
                Name = ServingNodes.Proxy,
                Count = 1,
                Command = ["run"],
                Home = HomePolicy.Anywhere,
            }
        );
        cluster.Pass(30_000);
    }

    private static void DeployAwayFromChosenNode(JobCluster cluster)
    {
        DeployWithStandby(cluster);
        foreach (var isChosen in new[] { true, false })
        {
            cluster.Put(MoveJob.Create(Core, to: null).With(NodeChoices.Begins, isChosen));
            cluster.Pass(20_000);
        }
    }

    private static void DeployAndKillHome(JobCluster cluster)
    {
        DeployWithStandby(cluster);
        cluster.Kill(HomeOf(cluster));
        cluster.Pass(15_000);
    }

    private static void DeployReplicaAndKillHome(JobCluster cluster)
    {
        DeployCore(cluster);
        var replica = new ReplicateUser
        {
            Component = Core.Component,
            Key = Ana.Key,
            To = OtherCore.Ordinal,
        };
        cluster.Commit(new CommandEnvelope { ReplicateUser = replica });
        cluster.Kill(HomeOf(cluster));
        cluster.Pass(15_000);
    }

    private static void DeployAndLoseMachine(JobCluster cluster)
    {
        DeployCore(cluster);
        cluster.Kill(HomeOf(cluster));
        cluster.Pass(15_000);
        cluster.Decommission(HomeOf(cluster));
    }

    private static void DeployShop(JobCluster cluster)
    {
        cluster.Run.Database = new SimDatabase(cluster.Run, Database.Component);
        ProjectDatabaseTests.Deploy(cluster.Run, Shop);
        cluster.Pass(20_000);
    }

    private static void DeployWithKeys(JobCluster cluster)
    {
        DeployShop(cluster);
        var keys = new List<SimKeys>();
        keys.AddRange(cluster.Run.Nodes.Select(node => new SimKeys(cluster.Run, node, keys)));
        keys.ForEach(node => node.ReportNetworkKey());
        cluster.Pass(1_000);
        cluster.Background = () => keys.ForEach(node => node.Poll());
    }

    /// <summary>The program crashes on the data of this job, also after the job has tried an earlier base backup.</summary>
    private static void RestoreBadData(JobCluster cluster, InstanceId instance)
    {
        var restored = cluster.Find(instance).Instance;
        AdviceFollower.Restore(cluster, instance, $"{AdviceFollower.Backup}@{cluster.Run.NowMs}");
        var job = cluster.State.Jobs.Keys.Last();
        cluster.Background = () =>
        {
            foreach (var node in cluster.Run.Nodes.Where(_ => cluster.State.Jobs[job] is { IsOpen: true, Step: "start" }))
            {
                node.Alive.Where(run => run.Instance.Parent == restored)
                    .ToList()
                    .ForEach(run => node.Crash(run.Instance, run.Run));
            }
        };
    }

    private static void RestoreProject(JobCluster cluster)
    {
        AdviceFollower.Restore(cluster, Database);
        AdviceFollower.Restore(cluster, Files);
    }

    /// <summary>The move is forced, because the simulator generates no password for the replication.</summary>
    private static void MovePrimary(JobCluster cluster) =>
        cluster.Put(
            MoveJob.Create(Primary(cluster), to: null).With(Job.Force, true) with
            {
                Subjects = [.. Followers(cluster).Prepend(Primary(cluster)).Select(JobRules.SubjectOf)],
            }
        );

    private static void Drain(JobCluster cluster) => cluster.Put(DrainJob.Create(cluster.State.Nodes.Find(HomeOf(cluster).Id)!));

    private static void Roll(JobCluster cluster) =>
        cluster.Put(RollJob.Create([$"n{HomeOf(cluster).Number}"], "upgrade", reboot: true, needsApproval: false, []));

    private static void DeployOutdated(JobCluster cluster)
    {
        DeployWithStandby(cluster);
        cluster.Run.Put(SimUpdates.WithImage(SpecOf(cluster), "core:1"));
        cluster.Pass(20_000);
        cluster.Run.Updates.Publish("core:1", isBroken: false);
        cluster.Run.Updates.Waiting[HomeOf(cluster)] = SimPatch.Kernel;
    }

    private static void OpenWindow(JobCluster cluster)
    {
        cluster.Run.Updates.OpenWindow("10m");
        cluster.PassUntil(() => cluster.OpenJobs.Any(), 5_000);
        SkipWatch(cluster);
    }

    /// <summary>Skips the minutes for which a window only watches its updated projects.</summary>
    private static void SkipWatch(JobCluster cluster)
    {
        if (cluster.OpenJobs.Any(UpdateWatch.HasBegun))
        {
            cluster.Run.Updates.Skip(UpdateWatch.DurationMs);
        }
        else if (cluster.OpenJobs.Any())
        {
            cluster.Run.Scheduler.After(5_000, () => SkipWatch(cluster));
        }
    }

    private static JobChange CreateClone(JobCluster cluster) =>
        CloneJob.Create(
            SpecOf(cluster),
            Clones.SpecOf(SpecOf(cluster), "copy", isIsolated: true),
            [new LiveSource(), new LiveSource()]
        );

    private static void Rehearse(JobCluster cluster)
    {
        var next = Clones.SpecOf(SpecOf(cluster) with { Command = ["run", "2"] }, "copy", isIsolated: true);
        cluster.Put(RehearsalJob.Create(CreateClone(cluster), next, keepsClone: false));
    }

    private static ComponentSpec SpecOf(JobCluster cluster) => cluster.State.Running.Components[Core.Component].Spec;

    private static SimNode HomeOf(JobCluster cluster) => cluster.NodeOf(cluster.Find(Core).Node);

    private static User FindAna(JobCluster cluster) => cluster.Run.State.FindUser(Core.Component, Ana.Key)!;

    private static InstanceId Primary(JobCluster cluster) => cluster.Find(Database).Instance;

    private static IEnumerable<InstanceId> Followers(JobCluster cluster) =>
        cluster
            .State.Running.Assignments.CopiesOf(Database)
            .Select(copy => copy.Instance)
            .Where(copy => copy != Primary(cluster));
}
