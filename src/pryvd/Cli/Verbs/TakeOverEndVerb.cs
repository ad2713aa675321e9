using System.Runtime.Versioning;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;
using Pryvd.Guard.Containers;
using Pryvd.Operations.Work;

namespace Pryvd.Cli.Verbs;

/// <summary>The process that a node starts when a take-over was interrupted.</summary>
[SupportedOSPlatform("linux")]
internal static class TakeOverEndVerb
{
    public static Verb Create(Kit kit)
    {
        var verb = new Verb(LeftTakeOver.Verb, "Finish or roll back an interrupted take-over of a compose project; started by the daemon", $"pryvd {LeftTakeOver.Verb}") { Hidden = true };
        return verb.Does(kit, async call =>
        {
            using var own = await ProjectTakeOver.OpenAsync(call);
            if (File.Exists(own.Folder.Note))
            {
                var note = TakeOverNote.Read(own.Folder.Note);
                own.Say($"the take-over of {note.Project} was interrupted");
                await own.Of(new ProjectEngine(new Engine(note.Engine)), note.Component, files: null, _ => Task.CompletedTask).EndAsync(note);
            }
        });
    }
}
