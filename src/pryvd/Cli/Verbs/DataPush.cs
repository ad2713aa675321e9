using System.CommandLine;
using Pryvd.Cli.Compose;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class DataPush
{
    public static Verb Create(GlobalOptions globals)
    {
        var (options, yes) = (new ProjectOptions(), Flags.Yes());
        var name = new Argument<string>("DATA") { Description = "A mounted folder or file, a volume, or SERVICE:PATH" };
        var from = ComposeNoun.Text("--from", "DIR", "The local folder, which a volume needs [default: the mounted one]");
        var empty = ComposeNoun.Flag("--empty", "Leave it empty instead");
        var dryRun = ComposeNoun.Flag("--dry-run", "Only show what would happen");
        var noRestorePoint = ComposeNoun.Flag(
            "--no-restore-point",
            "Keep no copy of the project's data, for which the node may lack the space"
        );
        var verb = new Verb(
            "push",
            "Replace a whole folder or volume of the compose project in this folder. Its services stop meanwhile",
            "pryvd data push ./data",
            "pryvd data push database --from backup/database",
            "pryvd data push database --empty"
        )
        {
            name,
            from,
            empty,
            dryRun,
            noRestorePoint,
            yes,
        };
        return options
            .AddTo(verb)
            .WithAction(globals, async call =>
            {
                if (call.Value(empty) && call.Value(from) is not null)
                {
                    throw CliException.Usage("--empty and --from cannot be combined.");
                }

                var project = await options.LoadAsync(call);
                var existing = await DataTarget.LoadProjectAsync(project);
                project.RequireSame(existing);
                var target = DataTarget.Find(project, existing, call.Value(name));
                var push = new FolderPush(project, existing, target)
                {
                    Yes = call.Value(yes),
                    IsDryRun = call.Value(dryRun),
                    SkipsRestorePoint = call.Value(noRestorePoint),
                };
                try
                {
                    await push.RunAsync(
                        call.Value(empty) ? null : target.LocalPathOf(call.Value(from), "--from, or add --empty")
                    );
                }
                catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
                {
                    throw CliException.Failed($"The push did not finish: {failure.Message}");
                }
            });
    }
}
