using System.CommandLine;
using Pryv.V1;
using Pryvd.Backup;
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
            Description = "A project (shop), its database (shop/db) or an instance (core/1)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var (user, choice) = (new BackupUser(), new BackupChoice());
        var detach = JobStart.Detach();
        return new Verb(
            "verify",
            "Test whether a backup can be restored: restore it to a temporary folder, check it, and delete that folder",
            "pryvd backup verify shop",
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
            var name = call.Optional(instance);
            var exitCode = ExitCode.Done;
            foreach (var subject in await SubjectsAsync(call, name, stored, call.Value(choice.From)))
            {
                var backup = choice.Choose(call, stored, user.SubjectOr(call, subject, stored.All));
                exitCode = Math.Max(exitCode, await VerifyAsync(call, backup, call.Value(detach)));
            }

            return exitCode;
        });
    }

    /// <summary>Returns all instances with data that a name stands for. An id selects one backup, and thus one instance.</summary>
    private static async Task<IReadOnlyList<string?>> SubjectsAsync(Call call, string? name, BackupListing stored, string? id)
    {
        if (name is null or StoredBackup.ClusterSubject)
        {
            return [name];
        }

        var subjects = (await TargetNames.ResolveAsync(call, name)).Data.Where(subject =>
            id is null
            || stored.All.Any(backup => backup.Subject == subject && backup.Id.StartsWith(id, StringComparison.Ordinal))
        );
        return [.. subjects.DefaultIfEmpty(name)];
    }

    private static async Task<int> VerifyAsync(Call call, StoredBackup backup, bool detach)
    {
        var request = new RestoreBackupRequest { Copy = backup.Id, OnlyVerify = true };
        if (BackupJob.UserOf(backup.Subject) is { } owner)
        {
            (request.Component, request.User) = owner;
        }
        else
        {
            request.Instance = backup.Subject;
        }

        return await JobStart.FollowAsync(call, await BackupRestore.SendAsync(call, request), detach, "verifies the backup");
    }
}
