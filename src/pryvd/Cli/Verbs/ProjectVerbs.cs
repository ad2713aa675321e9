using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// The verbs of 'pryvd component' that are also commands of their own. There they speak of projects and services, and most need
/// no name in the project's folder.
/// </summary>
internal static class ProjectVerbs
{
    public static readonly (string Name, Func<GlobalOptions, Verb> Create)[] All =
    [
        ("show", Show),
        ("history", History),
        ("explain", Explain),
        ("rollback", Rollback),
        ("restart", Restart),
        ("trigger", Trigger),
        ("move", Move),
        ("failover", Failover),
        ("restore", RestoreVerb.Create),
        ("clone", Clone),
        ("delete", Delete),
    ];

    private enum Naming
    {
        Required,

        /// <summary>The name defaults to the project in this folder.</summary>
        Optional,

        /// <summary>The same, but a deployed project that only has the same name is refused.</summary>
        OptionalIfSame,
    }

    /// <summary>Gives a verb the help of a command of its own.</summary>
    public static Verb Describe(Verb verb, string description, params string[] examples)
    {
        (verb.Description, verb.Examples) = (description, examples);
        return verb;
    }

    private static Verb Show(GlobalOptions globals) =>
        Describe(
            OnProject(ComponentShow.Create(globals), globals, Naming.Optional),
            "Show a project's services and its standby, and what the loss of a machine would cost",
            "pryvd show",
            "pryvd show shop"
        );

    private static Verb History(GlobalOptions globals) =>
        Describe(
            OnProject(ComponentHistory.Create(globals), globals, Naming.Optional),
            "List the deployed versions of a project, with their authors and outcomes",
            "pryvd history"
        );

    private static Verb Explain(GlobalOptions globals) =>
        Describe(
            OnProject(ComponentExplain.Create(globals), globals, Naming.Optional),
            "Explain why a project runs on its node, or what it is waiting for",
            "pryvd explain",
            "pryvd explain shop/db"
        );

    private static Verb Rollback(GlobalOptions globals) =>
        Describe(
            OnProject(ComponentRollback.Create(globals), globals, Naming.OptionalIfSame),
            "Return to the previous version of a project. A deleted project returns with its data",
            "pryvd rollback",
            "pryvd rollback shop --to 3 --yes",
            "pryvd rollback --data"
        );

    private static Verb Restart(GlobalOptions globals) =>
        Describe(
            OnProject(ComponentRestart.Create(globals), globals, Naming.OptionalIfSame),
            "Restart a project or one service, and wait until it is healthy",
            "pryvd restart",
            "pryvd restart web",
            "pryvd restart shop/db"
        );

    private static Verb Trigger(GlobalOptions globals) =>
        Describe(
            OnProject(ComponentTrigger.Create(globals), globals, Naming.Required),
            "Run a scheduled service now, and wait for it to finish",
            "pryvd trigger shop/cron"
        );

    private static Verb Move(GlobalOptions globals) =>
        Describe(
            OnProject(ComponentMove.Create(globals), globals, Naming.OptionalIfSame),
            "Move a project and its data to another node. It keeps running during most of the copy, and stays if the move fails",
            "pryvd move --to n3",
            "pryvd move shop/db --to n3"
        );

    private static Verb Failover(GlobalOptions globals) =>
        Describe(
            ComponentFailover.Create(globals, verb => OnProject(verb, globals, Naming.OptionalIfSame)),
            "Continue a project on its standby, or a database on a follower. Nothing is lost while its machine works",
            "pryvd failover",
            "pryvd failover --drill",
            "pryvd failover shop --machine-off --yes",
            "pryvd failover shop/db --to n2"
        );

    private static Verb Clone(GlobalOptions globals) =>
        Describe(
            OnProject(ComponentClone.Create(globals), globals, Naming.Required),
            "Start an isolated clone of a project, with its current or earlier data",
            "pryvd clone shop shop-test",
            "pryvd clone shop shop-old --at '2 hours ago'"
        );

    private static Verb Delete(GlobalOptions globals) =>
        Describe(
            OnProject(ComponentDelete.Create(globals), globals, Naming.Required),
            "Stop and delete a project. For a week, 'pryvd rollback' brings it back with its data",
            "pryvd delete shop",
            "pryvd delete shop --purge"
        );

    private static Verb OnProject(Verb verb, GlobalOptions globals, Naming naming)
    {
        var (target, run) = ((Argument<string>)verb.Arguments[0], verb.Run!);
        var takesServices = target.Name != "COMPONENT";
        target.HelpName = "PROJECT";
        target.Description = takesServices ? "A project (shop), or one of its services (shop/db)" : "Name of the project";
        if (naming != Naming.Required)
        {
            target.Arity = ArgumentArity.ZeroOrOne;
            target.Description += " [default: the project in this folder]";
        }

        return verb.WithAction(globals, async call =>
        {
            var typed = call.Optional(target!);
            var name = typed is not null && !takesServices ? typed : await ProjectTerms.ResolveAsync(call, typed);
            if (typed is null && naming == Naming.OptionalIfSame)
            {
                await ProjectTerms.RequireSameAsync(call);
            }

            call.SetTarget(target, name);
            await ProjectTerms.UseAsync(call, name);
            return await run(call);
        });
    }
}
