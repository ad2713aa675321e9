using System.CommandLine;
using Pryvd.Cli.Compose;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class DataPull
{
    public static Verb Create(GlobalOptions globals)
    {
        var (options, prefer) = (new ProjectOptions(), ConflictChoice.Option());
        var names = new Argument<string[]?>("DATA")
        {
            Description =
                "Mounted folders or files, a volume, or SERVICE:PATH [default: all mounted ones in the project's folder]",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var to = ComposeNoun.Text("--to", "DIR", "The local folder, which a volume needs [default: the mounted one]");
        var dryRun = ComposeNoun.Flag("--dry-run", "Show what would change on this machine");
        var verb = new Verb(
            "pull",
            "Fetch the live data of the compose project in this folder, as it is at one moment",
            "pryvd data pull",
            "pryvd data pull ./data",
            "pryvd data pull database --to backup/database"
        )
        {
            names,
            to,
            prefer,
            dryRun,
        };
        return options
            .AddTo(verb)
            .WithAction(globals, async call =>
            {
                var named = call.Optional(names) ?? [];
                if (call.Value(to) is not null && named.Length != 1)
                {
                    throw CliException.Usage("--to needs exactly one folder or volume.");
                }

                var project = await options.LoadAsync(call);
                var pull = new FolderPull(
                    project,
                    await DataTarget.LoadProjectAsync(project),
                    new(call.Value(prefer)),
                    call.Value(dryRun)
                );
                try
                {
                    await pull.RunAsync(named, call.Value(to));
                }
                catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
                {
                    throw CliException.Failed($"The data was not fetched completely: {failure.Message}");
                }
            });
    }
}
