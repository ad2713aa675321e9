using System.Runtime.Versioning;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Guard.Containers;
using Pryvd.Operations.Work;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// The command that finishes or undoes an interrupted migration of a compose project to pryvd. A node runs it in a helper
/// process.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class TakeOverEndVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var verb = new Verb(
            TakeOverRecovery.Verb,
            "Finish or roll back an interrupted take-over of a compose project (used internally by the daemon)",
            $"pryvd {TakeOverRecovery.Verb}"
        )
        {
            Hidden = true,
        };
        return verb.WithAction(globals, async call =>
        {
            using var takeOver = await ProjectTakeOver.OpenAsync(call);
            if (File.Exists(takeOver.Folder.Journal))
            {
                var journal = TakeOverJournal.Read(takeOver.Folder.Journal);
                takeOver.Log($"the take-over of {journal.Project} was interrupted");
                await takeOver
                    .CreateTakeOver(new ProjectEngine(new Engine(journal.Engine)), journal.Component, files: null, _ =>
                        Task.CompletedTask
                    )
                    .RecoverAsync(journal);
            }
        });
    }
}
