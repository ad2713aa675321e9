using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class BackupVerify
{
    public static Verb Create(GlobalOptions globals)
    {
        var instance = new Argument<string?>("INSTANCE")
        {
            Description = "An instance, such as core/1",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var (user, choice) = (new BackupUser(), new BackupChoice());
        var detach = JobStart.Detach();
        return new Verb(
            "verify",
            "Test whether a backup can be restored: restore it to a temporary folder, check it, and delete that folder",
            "pryvd backup verify core/1",
            "pryvd backup verify --user ana"
        )
        {
            instance,
            user.Name,
            user.Component,
            choice.From,
            choice.At,
            detach,
        }.WithAction(globals, async call =>
        {
            var location = new BackupLocationOptions();
            var copies = await choice.CandidatesAsync(
                call,
                location,
                await BackupLocationOptions.CatalogOf(call, await location.OpenAsync(call)).ListAsync(call.Stop)
            );
            return await BackupRestore.StartAsync(
                call,
                choice.Choose(call, copies, user.SubjectOr(call, call.Optional(instance), copies)),
                onlyVerify: true,
                "",
                call.Value(detach)
            );
        });
    }
}
