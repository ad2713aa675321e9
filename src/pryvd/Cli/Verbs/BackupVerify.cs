using System.CommandLine;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class BackupVerify
{
    public static Verb Create(Kit kit)
    {
        var instance = new Argument<string?>("INSTANCE") { Description = "Such as core/1", Arity = ArgumentArity.ZeroOrOne };
        var (user, choice) = (new BackupUser(), new BackupChoice());
        var detach = JobStart.Detach();
        return new Verb(
            "verify", "Test whether a backup can be restored: fetch all of it beside the instance, check it, and delete the fetched copy",
            "pryvd backup verify core/1", "pryvd backup verify --user ana") { instance, user.Name, user.Component, choice.From, choice.At, detach }
        .Does(kit, async call =>
        {
            var place = new BackupPlace();
            var copies = await choice.AllAsync(call, place, await BackupPlace.CopiesAt(call, await place.OpenAsync(call)).ListAsync(call.Stop));
            return await BackupRestore.StartAsync(call, choice.Of(call, copies, user.SubjectOr(call, call.Optional(instance), copies)), onlyVerify: true, "", call.Value(detach));
        });
    }
}
