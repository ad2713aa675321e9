using System.CommandLine;
using System.CommandLine.Help;
using Pryvd.Backup;
using Pryvd.Cli.Completion;
using Pryvd.Cli.Compose;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Verbs;
using Pryvd.Operations.Work;

namespace Pryvd.Cli;

/// <summary>Defines all pryvd commands. To add a command, add a file in Verbs/ and register it in this class.</summary>
internal static class CommandTree
{
    private static readonly (string Name, Func<GlobalOptions, Verb> Create)[] Verbs =
    [
        ("dev", globals => globals.HasDaemon ? DevVerb.Create(globals) : Verb.LinuxOnly("dev")),
        ("run", globals => globals.HasDaemon ? RunVerb.Create(globals) : Verb.LinuxOnly("run")),
        ("guard", globals => globals.HasDaemon ? GuardVerb.Create(globals) : Verb.LinuxOnly("guard")),
        ("cluster", globals =>
            Noun(
                "cluster",
                "Create, upgrade or restore a cluster over ssh, or rotate its keys",
                ClusterCreate.Create(globals, (line, terminal, stop) =>
                    CommandLine.Run(line, terminal, globals.EntryPoints, stop)
                ),
                ClusterUpgrade.Create(globals),
                ClusterRestore.Create(globals),
                ClusterRecoveryFile.Create(globals),
                ClusterRotateKeys.Create(globals)
            )
        ),
        ("init", InitVerb.Create),
        ("join", JoinVerb.Create),
        ("leave", LeaveVerb.Create),
        ("token", Tokens),
        ("access", Access),
        ("up", ComponentApply.Up),
        ("compose", Compose),
        ("follow", Follow),
        ("ps", PsVerb.Create),
        .. ProjectVerbs.All,
        ("take-over", TakeOver),
        ("status", StatusVerb.Create),
        ("top", TopVerb.Create),
        ("ui", UiVerb.Create),
        ("node", Nodes),
        ("maintenance", Maintenance),
        ("job", Jobs),
        ("var", Vars),
        ("component", Components),
        ("namespace", Namespaces),
        ("user", Users),
        ("route", Routes),
        ("network", Networks),
        ("https", Https),
        ("dns", Dns),
        ("traffic", TrafficVerb.Create),
        ("logs", LogsVerb.Create),
        ("exec", ExecVerb.Create),
        ("cp", CpVerb.Create),
        ("port-forward", PortForwardVerb.Create),
        ("audit", AuditVerb.Create),
        ("event", Events),
        ("alert", Alerts),
        ("notify", Notifications),
        ("data", Data),
        ("backup", Backups),
        ("snapshot", Snapshots),
        ("raft", Rafts),
        ("context", Contexts),
        ("check-config", CheckConfigVerb.Create),
        ("completion", CompletionVerb.Create),
        (NameKinds.Verb, NamesVerb.Create),
        ("man", ManVerb.Create),
        ("version", VersionVerb.Create),
        ("stream", StreamVerb.Create),
        (RenewCertificatesVerb.Name, RenewCertificatesVerb.Create),
        (SshPipe.Verb, ConnectVerb.Create),
        (BackupTaskSpec.Verb, globals =>
            globals.HasDaemon ? BackupWorkVerb.Create(globals) : Verb.LinuxOnly(BackupTaskSpec.Verb)
        ),
        (TakeOverRecovery.Verb, globals =>
            globals.HasDaemon ? TakeOverEndVerb.Create(globals) : Verb.LinuxOnly(TakeOverRecovery.Verb)
        ),
        (HomeSnapshot.Verb, globals => globals.HasDaemon ? SnapshotHomeVerb.Create(globals) : Verb.LinuxOnly(HomeSnapshot.Verb)),
    ];

    /// <summary>Commands that get no --yes flag: read-only commands, and commands that run until they are stopped.</summary>
    private static readonly HashSet<string> ReadOnlyVerbs =
    [
        "audit",
        "check-config",
        "completion",
        "config",
        "dev",
        "diff",
        "digest",
        "explain",
        "export",
        "get",
        "guard",
        "history",
        "inspect",
        "list",
        "logs",
        "man",
        "peers",
        "plan",
        "port-forward",
        "ps",
        "render",
        "resolve",
        "run",
        "show",
        "status",
        "top",
        "traffic",
        "ui",
        "version",
        "watch",
    ];

    /// <summary>
    /// Creates the command tree. If the first argument names a top-level command, only that command is created. The daemon then
    /// starts without building commands that it never uses.
    /// </summary>
    /// <param name="first">The first word of the command line.</param>
    public static RootCommand Create(Terminal terminal, DaemonEntryPoints? entryPoints, string? first = null)
    {
        var globals = new GlobalOptions(terminal, entryPoints);
        var root = new RootCommand("A cluster that remembers.")
        {
            globals.Output,
            globals.Socket,
            globals.Context,
            globals.Namespace,
            globals.Timeout,
        };
        var isNoun = Verbs.Any(verb => verb.Name == first);
        foreach (var verb in Verbs.Where(verb => !isNoun || verb.Name == first))
        {
            root.Add(WithYes(verb.Create(globals)));
        }

        root.SetAction(parsed => RootHelp.Print(root, parsed.InvocationConfiguration.Output));
        UseOwnHelp(root);
        return root;
    }

    /// <summary>
    /// Adds a hidden --yes flag to every command that changes something, so that scripts can always pass the flag. The help shows
    /// the flag only for commands that ask for confirmation.
    /// </summary>
    private static Verb WithYes(Verb verb)
    {
        verb.Subcommands.OfType<Verb>().ToList().ForEach(child => WithYes(child));
        if (
            verb is { Subcommands.Count: 0, Hidden: false }
            && !ReadOnlyVerbs.Contains(verb.Name)
            && verb.Options.All(option => option.Name != "--yes")
        )
        {
            var yes = Flags.Yes();
            yes.Hidden = true;
            verb.Add(yes);
        }

        return verb;
    }

    private static Verb Compose(GlobalOptions globals)
    {
        // Several commands print at once when they follow the logs of several services.
        var terminal = globals.Terminal with
        {
            Out = TextWriter.Synchronized(globals.Terminal.Screen),
            Pipe = globals.Terminal.Pipe is { } pipe ? Stream.Synchronized(pipe) : null,
        };
        return new ComposeNoun(globals, (line, stop) => CommandLine.Run(line, terminal, globals.EntryPoints, stop)).Create();
    }

    private static Verb TakeOver(GlobalOptions globals) =>
        globals.HasDaemon
            ? ProjectVerbs.Describe(
                ComponentTakeOver.Create(globals),
                "Move a running compose project of this machine into the cluster, with its data",
                "pryvd take-over compose.yaml"
            )
            : Verb.LinuxOnly("take-over");

    private static Verb Maintenance(GlobalOptions globals) =>
        Noun(
            "maintenance",
            "The weekly window for security updates, newer images and balance",
            MaintenanceSet.Create(globals),
            MaintenanceShow.Create(globals),
            MaintenanceOff.Create(globals)
        );

    private static Verb Access(GlobalOptions globals) =>
        Noun(
            "access",
            "Credentials and roles of people and CI jobs",
            AccessGrant.Create(globals),
            AccessList.Create(globals),
            AccessRevoke.Create(globals)
        );

    private static Verb Tokens(GlobalOptions globals) =>
        Noun(
            "token",
            "Tokens that admit new nodes",
            TokenCreate.Create(globals),
            TokenList.Create(globals),
            TokenRevoke.Create(globals)
        );

    private static Verb Contexts(GlobalOptions globals) =>
        Noun(
            "context",
            "Clusters that the CLI can connect to, including over ssh",
            ContextAdd.Create(globals),
            ContextUse.Create(globals),
            ContextList.Create(globals),
            ContextRemove.Create(globals)
        );

    private static Verb Namespaces(GlobalOptions globals) =>
        Noun(
            "namespace",
            "Separate environments, such as staging beside production",
            NamespacePut.Create(globals),
            NamespaceList.Create(globals),
            NamespaceShow.Create(globals),
            NamespacePut.Update(globals),
            NamespaceDelete.Create(globals)
        );

    private static Verb Routes(GlobalOptions globals) =>
        Noun("route", "Routes from host names to healthy instances", RouteList.Create(globals), RouteWatch.Create(globals));

    private static Verb Networks(GlobalOptions globals) =>
        Noun(
            "network",
            "The private network between the nodes",
            NetworkStatus.Create(globals),
            NetworkEnable.Create(globals),
            NetworkDisable.Create(globals)
        );

    private static Verb Https(GlobalOptions globals) =>
        Noun(
            "https",
            "HTTPS and certificates for the host names of routes",
            HttpsEnable.Create(globals),
            HttpsStatus.Create(globals),
            HttpsExport.Create(globals)
        );

    private static Verb Dns(GlobalOptions globals) =>
        Noun(
            "dns",
            "A name that leads visitors to the machines that work",
            DnsEnable.Create(globals),
            DnsStatus.Create(globals),
            DnsDisable.Create(globals)
        );

    private static Verb Follow(GlobalOptions globals) =>
        Noun(
            "follow",
            "Deploy each new commit of a git branch",
            FollowAdd.Create(globals),
            FollowVerbs.List(globals),
            FollowVerbs.Resume(globals),
            FollowVerbs.Remove(globals),
            FollowRun.Create(globals)
        );

    private static Verb Events(GlobalOptions globals) =>
        Noun("event", "The history of changes in the cluster", EventList.Create(globals), EventWatch.Create(globals));

    private static Verb Alerts(GlobalOptions globals) =>
        Noun(
            "alert",
            "Active and past alerts",
            AlertList.Create(globals),
            AlertAcknowledge.Create(globals),
            AlertAccept.Create(globals)
        );

    private static Verb Notifications(GlobalOptions globals) =>
        Noun(
            "notify",
            "Receivers of alert notifications",
            NotifyAdd.Create(globals),
            NotifyList.Create(globals),
            NotifyTest.Create(globals),
            NotifySilence.Create(globals)
        );

    private static Verb Snapshots(GlobalOptions globals) =>
        Noun(
            "snapshot",
            "Snapshots of the cluster's state",
            SnapshotSave.Create(globals),
            globals.HasDaemon ? SnapshotInspect.Create(globals) : Verb.LinuxOnly("inspect"),
            globals.HasDaemon ? SnapshotRestore.Create(globals) : Verb.LinuxOnly("restore")
        );

    private static Verb Data(GlobalOptions globals) =>
        Noun(
            "data",
            "Copies of instance data: live data, standbys, snapshots and backups",
            DataList.Create(globals),
            DataRestore.Create(globals),
            DataPull.Create(globals),
            DataPush.Create(globals),
            DataCopyVerb.Create(globals),
            DataLost.Create(globals),
            DataDelete.Create(globals)
        );

    private static Verb Backups(GlobalOptions globals) =>
        Noun(
            "backup",
            "Backups of instance data and of the cluster's state",
            BackupSetup.Create(globals),
            BackupCreate.Create(globals),
            BackupList.Create(globals),
            BackupVerify.Create(globals),
            BackupRestore.Create(globals),
            BackupForget.Create(globals),
            BackupPrune.Create(globals)
        );

    private static Verb Nodes(GlobalOptions globals) =>
        Noun(
            "node",
            "The machines of the cluster",
            NodeList.Create(globals),
            NodeShow.Create(globals),
            NodeAdd.Create(globals),
            NodeCommission.Create(globals),
            NodeDecommission.Create(globals),
            NodeCordon.Create(globals),
            NodeDrain.Create(globals),
            NodeMaintenance.Create(globals),
            NodeRestore.Create(globals),
            NodeRoll.Create(globals),
            NodeRebalance.Create(globals),
            NodePlan.Create(globals),
            NodeTag.Create(globals),
            globals.HasDaemon ? NodeUseBtrfs.Create(globals) : Verb.LinuxOnly("use-btrfs"),
            NodeWatch.Create(globals)
        );

    private static Verb Jobs(GlobalOptions globals) =>
        Noun(
            "job",
            "Long-running operations, such as moves and backups",
            JobList.Create(globals),
            JobShow.Create(globals),
            JobWatch.Create(globals),
            JobCancel.Create(globals),
            JobApprove.Create(globals)
        );

    private static Verb Vars(GlobalOptions globals) =>
        Noun(
            "var",
            "Variables for the whole cluster, or for a group, node or component",
            VarSet.Create(globals),
            VarGet.Create(globals),
            VarList.Create(globals),
            VarHistory.Create(globals),
            VarDelete.Create(globals),
            VarRollback.Create(globals),
            VarResolve.Create(globals),
            VarWatch.Create(globals),
            VarImport.Create(globals),
            VarExport.Create(globals),
            VarGenerate.Create(globals)
        );

    private static Verb Components(GlobalOptions globals) =>
        Noun(
            "component",
            "The applications that run on the cluster",
            ComponentPlan.Create(globals),
            ComponentApply.Create(globals),
            ComponentList.Create(globals),
            ComponentShow.Create(globals),
            ComponentScale.Create(globals),
            ComponentStop.Create(globals),
            ComponentStart.Create(globals),
            ComponentRestart.Create(globals),
            ComponentTrigger.Create(globals),
            ComponentDelete.Create(globals),
            ComponentExplain.Create(globals),
            ComponentRender.Create(globals),
            ComponentHistory.Create(globals),
            ComponentDiff.Create(globals),
            ComponentRollback.Create(globals),
            ComponentPause.Create(globals),
            ComponentResume.Create(globals),
            ComponentPromote.Create(globals),
            ComponentMove.Create(globals),
            ComponentFailover.Create(globals),
            ComponentRestore.Create(globals),
            ComponentClone.Create(globals),
            ComponentSwitchover.Create(globals),
            ComponentAdopt.Create(globals),
            ComponentForgetData.Create(globals),
            ComponentImport.Create(globals),
            globals.HasDaemon ? ComponentTakeOver.Create(globals) : Verb.LinuxOnly("take-over"),
            ComponentExport.Create(globals)
        );

    private static Verb Users(GlobalOptions globals) =>
        Noun(
            "user",
            "Application users, and the instances that store their data",
            UserAdd.Create(globals),
            UserList.Create(globals),
            UserShow.Create(globals),
            UserMove.Create(globals),
            UserReplicate.Create(globals),
            UserPlan.Create(globals),
            UserExport.Create(globals),
            UserRemove.Create(globals),
            UserErase.Create(globals)
        );

    private static Verb Rafts(GlobalOptions globals) =>
        Noun(
            "raft",
            "The cluster's Raft consensus group",
            RaftStatus.Create(globals),
            RaftPeers.Create(globals),
            RaftTransfer.Create(globals),
            RaftRemove.Create(globals),
            RaftDigest.Create(globals),
            RaftRecover.Create(globals)
        );

    private static Verb Noun(string name, string description, params Verb[] verbs)
    {
        var noun = new Verb(name, description);
        foreach (var verb in verbs)
        {
            noun.Add(verb);
        }

        return noun;
    }

    private static void UseOwnHelp(RootCommand root)
    {
        foreach (var option in root.Options.OfType<HelpOption>())
        {
            option.Action = new HelpWithExamples((HelpAction)option.Action!);
        }
    }
}
