using System.CommandLine;
using System.CommandLine.Help;
using Pryvd.Backup;
using Pryvd.Cli.Completion;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Verbs;
using Pryvd.Operations.Work;

namespace Pryvd.Cli;

/// <summary>All commands of pryvd. A new verb is one file in Verbs/ and one line here.</summary>
internal static class CommandTree
{
    private static readonly (string Name, Func<Kit, Verb> Create)[] Verbs =
    [
        ("dev", kit => kit.HasDaemon ? DevVerb.Create(kit) : Verb.Elsewhere("dev")),
        ("run", kit => kit.HasDaemon ? RunVerb.Create(kit) : Verb.Elsewhere("run")),
        ("guard", kit => kit.HasDaemon ? GuardVerb.Create(kit) : Verb.Elsewhere("guard")),
        ("init", InitVerb.Create),
        ("join", JoinVerb.Create),
        ("leave", LeaveVerb.Create),
        ("token", Tokens),
        ("status", StatusVerb.Create),
        ("top", TopVerb.Create),
        ("ui", UiVerb.Create),
        ("node", Nodes),
        ("job", Jobs),
        ("var", Vars),
        ("component", Components),
        ("user", Users),
        ("route", Routes),
        ("traffic", TrafficVerb.Create),
        ("logs", LogsVerb.Create),
        ("exec", ExecVerb.Create),
        ("event", Events),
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
        (SshPipe.Verb, ConnectVerb.Create),
        (BackupOrder.Verb, kit => kit.HasDaemon ? BackupWorkVerb.Create(kit) : Verb.Elsewhere(BackupOrder.Verb)),
        (LeftTakeOver.Verb, kit => kit.HasDaemon ? TakeOverEndVerb.Create(kit) : Verb.Elsewhere(LeftTakeOver.Verb)),
        (HotSource.Verb, kit => kit.HasDaemon ? ChangedBlocksVerb.Create(kit) : Verb.Elsewhere(HotSource.Verb)),
    ];

    /// <summary>Read-only verbs, and verbs that run until they are stopped.</summary>
    private static readonly HashSet<string> Showing =
    [
        "check-config", "completion", "dev", "diff", "digest", "explain", "export", "get", "guard", "history", "inspect", "list", "logs", "man", "peers", "plan", "render", "resolve", "run",
        "show", "status", "top", "traffic", "ui", "version", "watch",
    ];

    /// <summary>
    /// Creates the command tree. If the first word names a top-level command, creates only that branch, so that the daemon starts
    /// without building unused verbs.
    /// </summary>
    /// <param name="first">The first word of the command line.</param>
    public static RootCommand Create(Terminal terminal, CliParts? parts, string? first = null)
    {
        var kit = new Kit(terminal, parts);
        var root = new RootCommand("A cluster that remembers.") { kit.Output, kit.Socket, kit.Context, kit.Timeout };
        var isNoun = Verbs.Any(verb => verb.Name == first);
        foreach (var verb in Verbs.Where(verb => !isNoun || verb.Name == first))
        {
            root.Add(WithYes(verb.Create(kit)));
        }

        root.SetAction(parsed => RootHelp.Print(root, parsed.InvocationConfiguration.Output));
        UseOwnHelp(root);
        return root;
    }

    /// <summary>
    /// Adds a hidden --yes to every verb that changes something, so that scripts need not know which verbs prompt. The help shows
    /// the flag only for verbs that do.
    /// </summary>
    private static Verb WithYes(Verb verb)
    {
        verb.Subcommands.OfType<Verb>().ToList().ForEach(child => WithYes(child));
        if (verb is { Subcommands.Count: 0, Hidden: false } && !Showing.Contains(verb.Name) && verb.Options.All(option => option.Name != "--yes"))
        {
            var yes = Flags.Yes();
            yes.Hidden = true;
            verb.Add(yes);
        }

        return verb;
    }

    private static Verb Tokens(Kit kit) => Noun(
        "token", "Tokens that admit one node each", TokenCreate.Create(kit), TokenList.Create(kit), TokenRevoke.Create(kit));

    private static Verb Contexts(Kit kit) => Noun(
        "context", "Clusters that commands can go to, also over ssh", ContextAdd.Create(kit), ContextUse.Create(kit), ContextList.Create(kit), ContextRemove.Create(kit));

    private static Verb Routes(Kit kit) => Noun(
        "route", "Which healthy instance answers for a host name", RouteList.Create(kit), RouteWatch.Create(kit));

    private static Verb Events(Kit kit) => Noun(
        "event", "What changed, when, by whom and why", EventList.Create(kit), EventWatch.Create(kit));

    private static Verb Notifications(Kit kit) => Noun(
        "notify", "Who is notified of alerts", NotifyList.Create(kit), NotifyTest.Create(kit), NotifySilence.Create(kit));

    private static Verb Snapshots(Kit kit) => Noun(
        "snapshot", "Copies of the cluster's state", SnapshotSave.Create(kit), kit.HasDaemon ? SnapshotInspect.Create(kit) : Verb.Elsewhere("inspect"), kit.HasDaemon ? SnapshotRestore.Create(kit) : Verb.Elsewhere("restore"));

    private static Verb Data(Kit kit) => Noun(
        "data", "All copies of instances' data", DataList.Create(kit), DataRestore.Create(kit), DataDelete.Create(kit));

    private static Verb Backups(Kit kit) => Noun(
        "backup", "Copies of instances' data and of the cluster's state", BackupSetup.Create(kit), BackupCreate.Create(kit), BackupList.Create(kit), BackupVerify.Create(kit), BackupRestore.Create(kit), BackupForget.Create(kit));

    private static Verb Nodes(Kit kit) => Noun(
        "node", "The machines of the cluster",
        NodeList.Create(kit), NodeShow.Create(kit), NodeCommission.Create(kit), NodeDecommission.Create(kit), NodeCordon.Create(kit),
        NodeDrain.Create(kit), NodeMaintenance.Create(kit), NodeRestore.Create(kit), NodeRoll.Create(kit), NodePlan.Create(kit), NodeTag.Create(kit), NodeWatch.Create(kit));

    private static Verb Jobs(Kit kit) => Noun(
        "job", "Long operations, which survive a change of leader",
        JobList.Create(kit), JobShow.Create(kit), JobWatch.Create(kit), JobCancel.Create(kit), JobApprove.Create(kit));

    private static Verb Vars(Kit kit) => Noun(
        "var", "Extra-vars of the cluster, its groups, nodes and components",
        VarSet.Create(kit), VarGet.Create(kit), VarList.Create(kit), VarHistory.Create(kit), VarDelete.Create(kit), VarRollback.Create(kit), VarResolve.Create(kit),
        VarWatch.Create(kit), VarImport.Create(kit), VarExport.Create(kit), VarGenerate.Create(kit));

    private static Verb Components(Kit kit) => Noun(
        "component", "What runs on the cluster",
        ComponentPlan.Create(kit), ComponentApply.Create(kit), ComponentList.Create(kit), ComponentShow.Create(kit), ComponentScale.Create(kit), ComponentStop.Create(kit),
        ComponentStart.Create(kit), ComponentRestart.Create(kit), ComponentTrigger.Create(kit), ComponentDelete.Create(kit), ComponentExplain.Create(kit), ComponentRender.Create(kit), ComponentHistory.Create(kit), ComponentDiff.Create(kit), ComponentRollback.Create(kit),
        ComponentPause.Create(kit), ComponentResume.Create(kit), ComponentPromote.Create(kit), ComponentMove.Create(kit), ComponentFailover.Create(kit), ComponentSwitchover.Create(kit),
        ComponentAdopt.Create(kit), ComponentForgetData.Create(kit), ComponentImport.Create(kit), kit.HasDaemon ? ComponentTakeOver.Create(kit) : Verb.Elsewhere("take-over"), ComponentExport.Create(kit));

    private static Verb Users(Kit kit) => Noun(
        "user", "Which instance holds each user's data", UserAdd.Create(kit), UserList.Create(kit), UserShow.Create(kit), UserMove.Create(kit), UserReplicate.Create(kit), UserPlan.Create(kit), UserExport.Create(kit), UserRemove.Create(kit), UserErase.Create(kit));

    private static Verb Rafts(Kit kit) => Noun(
        "raft", "The consensus group beneath the cluster",
        RaftPeers.Create(kit), RaftTransfer.Create(kit), RaftRemove.Create(kit), RaftDigest.Create(kit), RaftRecover.Create(kit));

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
