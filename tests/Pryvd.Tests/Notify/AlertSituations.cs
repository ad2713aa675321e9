using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Alerts;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Git;
using Pryvd.Model.Jobs;
using Pryvd.Model.Receivers;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Networking;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Notify;

/// <summary>A healthy cluster, and for each alert a change of the state that causes it.</summary>
internal static class AlertSituations
{
    public static readonly InstanceId Db = new("db", 0);

    private const long DayMs = 86_400_000;

    /// <summary>The key is the alert's code, optionally followed by a colon and the name of a variant.</summary>
    public static readonly Dictionary<string, Func<PlanWorld, ClusterState>> All = new()
    {
        ["node_dead"] = With(world => world.SetState("n3", NodeState.Dead)),
        ["node_dead_with_instances"] = With(world => world.SetState("n1", NodeState.Dead)),
        ["node_unreachable"] = With(world => world.SetState("n3", NodeState.Unreachable)),
        ["internal_error"] = Warn(NodeWarningKind.InternalError, "log collection"),
        ["home_lost"] = With(world => world.SetState("n1", NodeState.Decommissioned)),
        ["instance_unplaced"] = With(world => world.PutComponent(TestSpec.Create("web", 1))),
        ["users_without_instance"] = world =>
            world.State with
            {
                UserCounts = world.State.UserCounts.Add(new InstanceId("db", 1), 2),
            },
        ["instance_down"] = Status(InstanceState.CrashLoop),
        ["instance_down:after a rollback"] = With(world =>
        {
            world.SetUpdate("db", update => update with { Failed = 7, Reason = "it crashed" });
            world.SetStatus(Db, InstanceState.DataLost, "no folder");
        }),
        ["instance_unhealthy"] = Status(InstanceState.Unhealthy),
        ["instance_not_starting"] = Status(InstanceState.Starting),
        ["route_failing"] = Warn(NodeWarningKind.RouteFailing, "www.example.com"),
        ["image_incomplete"] = Warn(NodeWarningKind.ImageIncomplete, "db"),
        ["frequent_crashes"] = Warn(NodeWarningKind.FrequentCrashes, "db/0"),
        ["config_file_outdated"] = Status(InstanceState.Healthy, StatusReason.FormerFile),
        ["reload_failed"] = Status(InstanceState.Healthy, StatusReason.ReloadFailed),
        ["instance_cannot_restart"] = Status(InstanceState.Healthy, StatusReason.CannotRestart),
        ["failover_blocked"] = Assign(db => db with { Role = InstanceRole.Primary, AwaitingMs = Make.StartMs }),
        ["update_stopped"] = With(world => world.SetUpdate("db", update => update with { Failed = 7, Reason = "it crashed" })),
        ["update_stopped:blocked"] = Block(BlockedOperation.Update),
        ["git_deploy_failed"] = Follow(record => record with { State = FollowState.Failed, Reason = "it crashed" }),
        ["git_unreachable"] = Follow(record => record with { FetchError = "Permission denied" }),
        ["git_paused"] = Follow(record => record with { State = FollowState.Paused, Reason = "it was stopped" }),
        ["operation_blocked"] = Block(BlockedOperation.Move),
        ["spread_violated"] = With(world =>
        {
            world.PutComponent(TestSpec.Create("web", 2));
            world.Settle();
            world.AddNode("n9", new NodeCapacity(4_000, 8_000), datacenter: "west");
        }),
        ["run_missed:endless"] = Assign(db => Scheduled(db) with { Wanted = true, ScheduleCheckedMs = Make.StartMs - DayMs }),
        ["job_waiting:stalled"] = world =>
            WithJob(world.State, Job("roll") with { State = JobState.Running, ChangedMs = Make.StartMs - DayMs }),
        ["run_failed"] = Assign(db => Scheduled(db) with { Runs = [new PastRun(1, 2, "exit code 3")] }),
        ["run_missed"] = Assign(db => Scheduled(db) with { ScheduleCheckedMs = Make.StartMs - DayMs }),
        ["job_waiting"] = world => WithJob(world.State, Job("roll") with { State = JobState.Halted }),
        ["backup_missing"] = With(world =>
        {
            world.Set(BackupSettings.ToKey, "\"/backups\"");
            world.Set(BackupSettings.ScheduleKey, "\"0 3 * * *\"");
        }),
        ["backup_failed"] = world => WithJob(world.State, Backup("f")),
        ["restore_unfinished"] = world =>
            world.State with
            {
                Cluster = ComponentCommandBuilder.Cluster().State.Cluster! with
                {
                    Restoration = new Restoration(Make.StartMs, DrillOf: ""),
                },
            },
        ["backup_node_down"] = With(world =>
        {
            world.Set(BackupSettings.ToKey, "\"n3:/backups\"");
            world.SetState("n3", NodeState.Dead);
        }),
        ["backup_damaged"] = world =>
        {
            world.Set(BackupSettings.ToKey, "\"/backups\"");
            return world.State with
            {
                Backups = world.State.Backups.Add(Pryvd.Operations.RepositoryDamage.FoundKey, world.State.TimeMs + 1),
            };
        },
        ["restore_test_failed"] = world =>
        {
            world.Set(SettingRule.RestoreTest.Key, "\"7d\"");
            return world.State with
            {
                Backups = world.State.Backups.Add(Pryvd.Operations.TestedRestores.FailureKeyOf("db"), Make.StartMs),
            };
        },
        ["restore_untested"] = With(world =>
        {
            world.Set(BackupSettings.ToKey, "\"/backups\"");
            world.SetSaved(Db);
        }),
        ["standby_not_ready"] = Warn(NodeWarningKind.StandbyNotReady, "db/0"),
        ["standby_missing:no copy succeeded"] = Warn(NodeWarningKind.StandbyMissing, "db/0"),
        ["standby_missing:no node"] = With(world => world.Set(SettingRule.Standby.Key, "\"1m\"")),
        ["standby_missing:dead node"] = With(world =>
        {
            world.Set(SettingRule.Standby.Key, "\"1m\"");
            world.Change(Db, db => db with { Standby = world.Node("n3").Id });
            world.SetState("n3", NodeState.Dead);
        }),
        ["standby_outdated"] = Warn(NodeWarningKind.StandbyOutdated, "db/0"),
        ["replica_missing:behind"] = Assign(db => db with { Role = InstanceRole.Follower, SyncMs = 1 }),
        ["replica_missing:dead node"] = With(world =>
        {
            world.Change(Db, db => db with { Role = InstanceRole.Follower, InSync = true });
            world.SetState("n1", NodeState.Dead);
        }),
        ["writes_lost"] = world => WithJob(world.State, Failover(1, Make.StartMs)),
        ["no_second_copy"] = world =>
            world.State with
            {
                Vars = world.State.Vars.Remove(world.State.Vars.Find(new VarName(VarScope.Cluster, SettingRule.Standby.Key))!),
            },
        ["no_backups"] = With(world => AcceptAllBut(world, AlertCode.NoBackups.Name)),
        ["no_receiver"] = With(world => AcceptAllBut(world, AlertCode.NoReceiver.Name)),
        ["no_host_failover"] = With(world =>
        {
            var site = TestSpec.Create("proxy", 2) with { Routes = [new RouteSpec("shop.example", "http")] };
            world.PutComponent(site);
            world.Settle();
            AcceptAllBut(world, AlertCode.NoHostFailover.Name);
        }),
        ["network_off"] = With(world =>
        {
            world.PutComponent(TestSpec.Create("proxy", 2) with { Routes = [new RouteSpec("shop.example", "http")] });
            world.Settle();
            AcceptAllBut(world, AlertCode.NetworkOff.Name);
        }),
        ["disk_problem"] = With(world => world.SetCondition("n1", new(NodeConditionKind.DiskFull, "The disk of n1 is full."))),
        ["node_certificate_expiring"] = Change(node =>
            node with
            {
                Certificate = node.Certificate with { NotAfterMs = Make.StartMs + DayMs },
            }
        ),
        ["dashboard_certificate_expiring"] = Warn(NodeWarningKind.DashboardCertificateExpiring, ""),
        ["https_certificate_expiring"] = Warn(NodeWarningKind.HttpsCertificateExpiring, "www.example.com"),
        ["reboot_required"] = Warn(NodeWarningKind.RebootRequired, ""),
        ["security_updates"] = Warn(NodeWarningKind.SecurityUpdates, "2"),
        ["security_updates_overdue"] = Change(node =>
            node with
            {
                Warnings = NodeWarnings.From([new NodeWarning(NodeWarningKind.SecurityUpdates, "2", Make.StartMs)]),
            }
        ),
        ["patching_incomplete"] = Warn(NodeWarningKind.SecurityUpdates, ""),
        ["image_unchecked"] = With(world =>
        {
            var tag = new TagState([], []) { Failure = RegistryFailure.Denied };
            world.PutComponent(TestSpec.Create("web", 0) with { Image = new ImageSpec("nginx:1", "sha256:1", []) });
            world.Set(ImageTags.Variable.Key, ImageTags.ToJson(new Dictionary<string, TagState> { ["nginx:1"] = tag }));
        }),
        ["newer_image"] = With(world =>
        {
            world.PutComponent(TestSpec.Create("web", 0) with { Image = new ImageSpec("nginx:1", "sha256:1", []) });
            world.Set(
                ImageTags.Variable.Key,
                ImageTags.ToJson(new Dictionary<string, TagState> { ["nginx:1"] = new(["sha256:2"], ["sha256:1"]) })
            );
        }),
        ["maintenance_skipped"] = With(world => world.Set(MaintenanceWindow.Key, "\"sun 03:00 2h Mars/Olympus\"")),
        ["guard_outdated"] = Warn(NodeWarningKind.GuardOutdated, "0.4.0"),
        ["compose_project_restarted"] = Warn(NodeWarningKind.DockerProjectRestarted, "shop"),
        ["machine_cloned"] = Warn(NodeWarningKind.Cloned, "10.0.0.9:7411"),
        ["old_disk"] = Change(node => node with { OldDisk = new OldDisk(60_000, Make.StartMs, new LogIndex(1_000_000)) }),
        ["data_left_behind"] = Warn(NodeWarningKind.DataLeftBehind, "db/0.moved-1"),
        ["mount_blocks_cleanup"] = Warn(NodeWarningKind.MountBlocksCleanup, "/var/lib/pryvd/homes/db/0/mnt"),
        ["discovery_failed"] = world =>
            world.State with
            {
                Sources = world.State.Sources.Add("hosts", MachineSource.Empty("hosts") with { Error = "no such file" }),
            },
        ["receiver_unreadable"] = FailDelivery("wrong key", DeliveryFault.UnreadableSetting),
        ["delivery_failed"] = FailDelivery("connection refused"),
        ["recipient_rejected"] = FailDelivery("550 User unknown", DeliveryFault.RejectedRecipients),
        ["clock_wrong"] = Warn(NodeWarningKind.ClockWrong, "behind"),
        ["log_collection_failed"] = Warn(NodeWarningKind.LogCollectionFailed, ""),
        ["metrics_export_failed"] = Warn(NodeWarningKind.MetricsExportFailed, ""),
        ["forwarding_failed"] = Warn(NodeWarningKind.ForwardingFailed, ""),
        ["tag_plugin_failed"] = Warn(NodeWarningKind.TagPluginFailed, ""),
        ["replica_lagging"] = Warn(NodeWarningKind.ReplayLagging, "db/0"),
        ["collation_changed"] = Warn(NodeWarningKind.CollationChanged, "db/0"),
        ["not_replicated"] = Warn(NodeWarningKind.NotReplicated, "db/0"),
        ["copy_damaged"] = Warn(NodeWarningKind.CopyDamaged, "db/0"),
        ["snapshot_storage_failed"] = Warn(NodeWarningKind.SnapshotStorageFailed, "db"),
        ["machine_fault"] = Warn(NodeWarningKind.MachineFault, "disk"),
        ["mirror_outdated"] = Warn(NodeWarningKind.GuardOutdated, "db/0"),
        ["mirror_failed"] = Warn(NodeWarningKind.MirrorFailed, "db/0"),
        ["lease_lapsed"] = Warn(NodeWarningKind.LeaseLapsed, "db/0"),
        ["unflushed_writes_lost"] = Warn(NodeWarningKind.UnflushedWritesLost, "db/0"),
        ["standby_behind"] = Warn(NodeWarningKind.StandbyBehind, "db/0"),
        ["history_failed"] = Warn(NodeWarningKind.HistoryFailed, "db/0"),
        ["user_task_failed"] = Warn(NodeWarningKind.UserTaskFailed, "db/0"),
        ["replica_promoted"] = world =>
        {
            world.Change(Db, db => db with { Role = InstanceRole.Primary });
            world.SetState("n1", NodeState.Dead);
            var follower = world.State.Running.Assignments.Find(Db)! with { Node = world.Node("n2").Id };
            var incident = ReplicaLosses.Find(world.State, follower, Make.StartMs)!;
            return world.State with { Incidents = world.State.Incidents.Add(incident.Id, incident) };
        },
        ["network_link_broken"] = WithNetwork(Warn(NodeWarningKind.NetworkLinkBroken, "n2")),
        ["network_setup_failed"] = WithNetwork(Warn(NodeWarningKind.NetworkSetupFailed, "nft is missing")),
        ["port_exposed"] = With(world =>
        {
            world.AddNode("n4", new NodeCapacity(80_000, 80_000), host: "203.0.113.5");
            world.PutComponent(Specs.Files.One("component: web\ncommand: [serve]\ncount: 4\nports: { http: 80 }"));
            world.Settle();
        }),
        ["project_exposed"] = WithNetwork(
            With(world =>
            {
                var image = new ImageSpec("app", $"sha256:{new string('0', 64)}", []);
                world.PutComponent(
                    TestSpec.Create("shop", 0) with
                    {
                        Parts =
                        [
                            new PartSpec
                            {
                                Name = "web",
                                Command = [],
                                Image = image,
                            },
                        ],
                    }
                );
                world.Set(ProjectVariables.RecordKey, "{}", VarScope.ForComponent("shop"));
            })
        ),
        ["host_shared"] = With(world =>
        {
            const string routed = "command: [serve]\ncount: 0\nports: { http: auto }\nroutes: { shop.example: http }";
            world.PutComponent(Specs.Files.One($"component: blue\n{routed}"));
            world.PutComponent(Specs.Files.One($"component: green\n{routed}"));
        }),
        ["delegation_broken"] = With(world =>
        {
            world.PutComponent(TestSpec.Create("public-dns", 0));
            world.Set("https.zone", "\"prod.example.com\"");
            world.Set("https.zone_problem", "\"it does not resolve\"");
        }),
        ["route_omitted"] = With(world =>
            world.PutComponent(
                Specs.Files.One(
                    "component: blue\ncommand: [serve]\ncount: 0\nports: { http: auto }\nroutes: { a.example/away.html: http }"
                )
            )
        ),
        ["credential_expiring"] = world =>
            world.State with
            {
                Grants = world.State.Grants.Add(
                    "ci",
                    new Grant
                    {
                        Name = "ci",
                        Role = AccessRole.Deploy,
                        Namespace = "",
                        KeyHash = Make.Hash(1),
                        ProofKey = Make.Hash(2),
                        CreatedMs = Make.StartMs - (84L * DayMs),
                        ExpiresMs = Make.StartMs + (6L * DayMs),
                        CreatedBy = "root",
                    }
                ),
            },
        ["job_running"] = world => WithJob(world.State, Job("roll") with { State = JobState.Running, ChangedMs = Make.StartMs }),
        ["mixed_versions"] = Change(node => node with { Version = "0.4.0" }),
        ["notifications_silenced"] = With(world =>
            world.Set(Silence.Key, Silence.ToJson(new Dictionary<string, long> { ["web"] = Make.StartMs + DayMs }))
        ),
        ["voter_not_manager"] = Change(node => node with { Tags = TagSet.From([KeyValuePair.Create("duty.manager", "no")]) }),
        ["no_spare_voter"] = With(world => world.SetState("n3", NodeState.Dead)),
        ["leased_instances_stopped"] = Assign(db => db with { Spec = db.Spec with { Home = HomePolicy.Anywhere } }),
        ["disk_unverified"] = With(world => world.Change(Db, db => db with { Standby = world.Node("n2").Id })),
    };

    /// <summary>For alerts that depend on what one node knows: a change of that knowledge, in addition to the state.</summary>
    public static readonly Dictionary<string, Func<LocalNodeState, LocalNodeState>> Local = new()
    {
        ["no_leader"] = Status(status => status.Quorum = false),
        ["leased_instances_stopped"] = Status(status => status.Quorum = false),
        ["disk_unverified"] = Status(status => status.Quorum = false),
        ["no_upstream"] = Status(status => status.Upstream = new Pryv.V1.Upstream()),
        ["election_timeout_low"] = Status(status => status.Timing.RecommendedElectionMinMs = 1_000),
        ["single_voter"] = Members([Voter(1), Voter(2) with { Role = MemberRole.Learner }]),
        ["two_voters"] = Members([Voter(1), Voter(2)]),
        ["no_spare_voter"] = Members([Voter(1), Voter(2), Voter(3)]),
        ["voter_not_manager"] = Members([Voter(1), Voter(2), Voter(3)]),
        ["extra_voters"] = Members([.. Enumerable.Range(1, 5).Select(number => Voter((uint)number))]),
        ["node_flapping"] = facts =>
            facts with
            {
                Flapping = [(StateOf(null).Nodes.Find("n3")!, new(3, Make.StartMs, Make.StartMs))],
            },
        ["voters_changing"] = Members([Voter(1), Voter(2), Voter(3)], Voter(1)),
        ["rejected_by_peer"] = facts => facts with { Rejections = [("id-n2", "it belongs to another cluster.")] },
        ["node_unreachable:while failure detection is paused"] = facts => facts with { Silent = [new NodeId("id-n3")] },
        ["internal_error:on the leader"] = facts => facts with { Faults = [("planning", "a bug")] },
    };

    public static IEnumerable<string> Names => All.Keys.Union(Local.Keys);

    public static AlertCode CodeOf(string situation) => AlertCode.Find(situation.Split(':')[0])!;

    public static AlertRig RigFor(string situation) =>
        new(StateOf(All.ContainsKey(situation) ? situation : null))
        {
            Facts = Local.TryGetValue(situation, out var change) ? change(AlertRig.HealthyFacts) : AlertRig.HealthyFacts,
        };

    /// <summary>Three nodes, of which n1 runs db/0.</summary>
    public static PlanWorld Healthy()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("db", 1, HomePolicy.Wait));
        world.Settle();
        world.SetStatus(Db, InstanceState.Healthy);
        world.AddNode("n2", new NodeCapacity(8_000, 8_000));
        world.AddNode("n3", new NodeCapacity(8_000, 8_000));
        world.Set(SettingRule.Standby.Key, "\"0s\"");
        AcceptAllBut(world, AlertCode.NoSecondCopy.Name);
        return world;
    }

    private static void AcceptAllBut(PlanWorld world, string code) =>
        world.Set(AcceptedAlerts.Key, $"\"{string.Join(' ', AcceptedAlerts.Codes.Except([code]))}\"");

    /// <summary>Returns the state in a situation, or the healthy state if the situation is null.</summary>
    public static ClusterState StateOf(string? situation) =>
        WithValidCertificates(situation is null ? Healthy().State : All[situation](Healthy()));

    public static ClusterState WithValidCertificates(ClusterState state) =>
        state
            .Nodes.Active.Where(node => node.Certificate.NotAfterMs == 0)
            .Select(node => node with { Certificate = node.Certificate with { NotAfterMs = long.MaxValue } })
            .Aggregate(state, (changed, node) => changed with { Nodes = changed.Nodes.Put(node) });

    public static ClusterState WithJob(ClusterState state, Job job) => state with { Jobs = state.Jobs.SetItem(job.Id, job) };

    /// <summary>A failover of db/0 from n2 to n1, with a standby that was three minutes old.</summary>
    public static Job Failover(long id, long atMs) =>
        (Job(FailoverJob.Kind.Name) with { Id = id, ChangedMs = atMs })
            .With(JobField.Text("instance"), "db/0")
            .With(JobField.Text("from"), "n2")
            .With(JobField.Text("to"), "n1")
            .With(JobField.Integer("moment_ms"), atMs - 180_000)
            .With(JobField.Integer("age_ms"), 180_000);

    private static Job Job(string kind) =>
        new()
        {
            Id = 1,
            Kind = kind,
            Subjects = [],
            Values = ImmutableSortedDictionary<string, string>.Empty,
            Step = "start",
            State = JobState.Done,
        };

    private static Job Backup(string result) =>
        Job("backup").With(JobField.Text("what"), "db/0").With(JobField.Integer("at"), 1).With(JobField.Text("results"), result);

    private static Assignment Scheduled(Assignment db) =>
        db with
        {
            Wanted = false,
            Spec = db.Spec with { Schedule = new ScheduleSpec("0 * * * *", "UTC") },
        };

    private static Func<PlanWorld, ClusterState> Block(BlockedOperation operation) =>
        world =>
        {
            var running = world.State.Running;
            var db = running.Components["db"] with { Blocked = new Blockage(operation, Db, "no node can take it") };
            return world.State with { Running = running with { Components = running.Components.SetItem("db", db) } };
        };

    /// <summary>A stopped follower raises no alert of its own.</summary>
    private static Func<PlanWorld, ClusterState> Follow(Func<FollowRecord, FollowRecord> change) =>
        With(world =>
        {
            var record = change(new FollowRecord("db", "git@example.com:db.git", "main", FollowState.Waiting, 1));
            world.PutComponent(TestSpec.Create("git-db", 0), stopped: true);
            world.Set(FollowRecord.Key, record.ToJson(), VarScope.ForComponent("git-db"));
        });

    private static Func<PlanWorld, ClusterState> With(Action<PlanWorld> change) =>
        world =>
        {
            change(world);
            return world.State;
        };

    private static Func<PlanWorld, ClusterState> Assign(Func<Assignment, Assignment> change) =>
        With(world => world.Change(Db, change));

    private static Func<PlanWorld, ClusterState> Status(InstanceState state, StatusReason reason = StatusReason.None) =>
        With(world => world.SetStatus(Db, state, "something failed", reason));

    private static Func<PlanWorld, ClusterState> Change(Func<Node, Node> change) =>
        world => world.State with { Nodes = world.State.Nodes.Put(change(world.Node("n1"))) };

    private static Func<PlanWorld, ClusterState> Warn(NodeWarningKind kind, string subject) =>
        Change(node => node with { Warnings = NodeWarnings.From([new NodeWarning(kind, subject, Make.StartMs + DayMs)]) });

    private static Func<PlanWorld, ClusterState> WithNetwork(Func<PlanWorld, ClusterState> situation) =>
        world => situation(world) with { Cluster = new NetworkWorld().State.Cluster };

    private static Func<LocalNodeState, LocalNodeState> Status(Action<Pryv.V1.StatusReply> change) =>
        facts =>
        {
            change(facts.Status);
            return facts;
        };

    private static Member Voter(uint number) => new(new MemberId(number), $"id-n{number}", "", MemberRole.Voter);

    private static Func<LocalNodeState, LocalNodeState> Members(Member[] members, params Member[] outgoing) =>
        facts => facts with { Configuration = new Configuration(members, outgoing) };

    private static Func<PlanWorld, ClusterState> FailDelivery(string error, DeliveryFault fault = DeliveryFault.Failing) =>
        world =>
            world.State with
            {
                Notifications = world.State.Notifications.Add(
                    "mail",
                    NotificationState.Initial("mail") with
                    {
                        Error = error,
                        Fault = fault,
                    }
                ),
            };
}
