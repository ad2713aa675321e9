using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Operations;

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
            var stored = await BackupListing.ReadAsync(call, new BackupLocationOptions());
            var backup = choice.Choose(call, stored, user.SubjectOr(call, call.Optional(instance), stored.All));
            var request = new RestoreBackupRequest { Copy = backup.Id, OnlyVerify = true };
            if (BackupJob.UserOf(backup.Subject) is { } owner)
            {
                (request.Component, request.User) = owner;
            }
            else
            {
                request.Instance = backup.Subject;
            }

            return await JobStart.FollowAsync(
                call,
                await BackupRestore.SendAsync(call, request),
                call.Value(detach),
                "verifies the backup"
            );
        });
    }
}
