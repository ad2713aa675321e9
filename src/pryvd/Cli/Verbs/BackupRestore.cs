using System.CommandLine;
using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class BackupRestore
{
    public static Verb Create(GlobalOptions globals)
    {
        var what = new Argument<string?>("WHAT")
        {
            Description = "An instance or a component, or 'cluster' if --to is given",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var lost = new Option<bool>("--lost") { Description = "Restore all instances whose data is lost" };
        var (user, choice) = (new BackupUser(), new BackupChoice());
        var to = new Option<string>("--to")
        {
            Description =
                "Where to restore: a node (for an instance that lost its data) or a new local folder. With --place, "
                + "restoring to a folder needs no cluster",
            HelpName = "NODE|FOLDER",
        };
        var location = new BackupLocationOptions();
        var (cause, mayLeave) = (NodeOperation.Cause(), NodeOperation.MayLeave());
        var detach = JobStart.Detach();
        var yes = Flags.Yes();
        var withoutMoved = RestoreFlow.WithoutMovedUsers();
        return new Verb(
            "restore",
            "Restore an instance from a backup. The instance keeps running until the backup is fetched and verified, "
                + "and is rolled back if it does not become healthy",
            "pryvd backup restore core/1",
            "pryvd backup restore core/1 --at '2026-05-01 12:00'",
            "pryvd backup restore --lost",
            "pryvd backup restore core/1 --to n3",
            "pryvd backup restore --user ana",
            "pryvd backup restore cluster --to /root/restored --place /mnt/backups --key-file key"
        )
        {
            what,
            user.Name,
            user.Component,
            lost,
            choice.From,
            choice.At,
            to,
            location.Location,
            location.KeyFile,
            mayLeave,
            withoutMoved,
            cause,
            detach,
            yes,
        }.WithAction(globals, async call =>
        {
            var (target, destination) = (call.Optional(what), call.Value(to));
            var isDirect = location.ExplicitLocation(call) is not null;
            if (
                destination is not null
                && !call.Value(lost)
                && (isDirect || !await LostInstances.IsTargetNode(call, target ?? "", destination))
            )
            {
                var stored = await BackupListing.ReadDirectlyAsync(call, location, mayRunOnNode: false);
                var subject = user.SubjectOr(call, target, stored.All);
                var backup = choice.Choose(call, isDirect ? stored : await stored.OfCurrentProjectAsync(call, subject), subject);
                return await FetchAsync(call, stored.Direct!, backup, Path.GetFullPath(destination), isOfCluster: !isDirect);
            }

            if (!call.Value(lost) && (isDirect || target == StoredBackup.ClusterSubject))
            {
                throw CliException.Usage(
                    "Without the cluster, only the files can be restored.",
                    "add --to FOLDER; docs/reference/recovery.md explains how to rebuild a cluster from them"
                );
            }

            if (call.Value(user.Name) is { } name)
            {
                var stored = await BackupListing.ReadAsync(call, location);
                var backup = choice.Choose(call, stored, user.SubjectOr(call, target, stored.All));
                return await new UserRestoreFlow(call, name, backup).RunAsync(
                    call.Value(yes),
                    call.Value(cause) ?? "",
                    call.Value(detach)
                );
            }

            var request = new RestoreDataRequest(choice.ToRequest(call))
            {
                Target = call.Value(lost) ? "" : user.SubjectOr(call, target, []),
                Lost = call.Value(lost),
                To = destination ?? "",
                MayLeave = call.Value(mayLeave),
                Cause = call.Value(cause) ?? "",
            };
            return await new RestoreFlow(call, request).RunAsync(call.Value(yes), call.Value(detach), call.Value(withoutMoved));
        });
    }

    public static Task<WriteReply> SendAsync(Call call, RestoreBackupRequest request) =>
        call.Write(request, options => call.Daemon.Backups.RestoreBackupAsync(request, options));

    private static async Task<int> FetchAsync(
        Call call,
        IBackupCatalog catalog,
        StoredBackup copy,
        string folder,
        bool isOfCluster
    )
    {
        if (!OperatingSystem.IsLinux())
        {
            throw CliException.Failed(
                "Restored files keep their owners and permissions only on Linux.",
                "run the command on a node"
            );
        }

        if (Path.Exists(folder))
        {
            throw new CliException(ExitCode.Conflict, $"{folder} exists already; nothing was written.", "specify a new folder");
        }

        if (isOfCluster)
        {
            // Record the download in the audit log. This is possible only when the backup is accessed through the cluster.
            await AuditAsync(
                call,
                new TakeBackupRequest
                {
                    Subject = copy.Subject,
                    Copy = copy.Id,
                    Folder = folder,
                }
            );
        }

        string size;
        try
        {
            size = await catalog.FetchAsync(copy.Id, folder, line => Report.Note(call.Terminal, line), call.Stop);
        }
        catch (ResticException failure) when (failure.IsDamaged && isOfCluster)
        {
            await ReportDamageAsync(call, copy);
            throw;
        }

        call.Output.Print(
            new JsonObject { ["id"] = copy.Id, ["folder"] = folder },
            $"Backup {copy.ShortId} of {copy.Subject} is in {Visible.Sanitize(folder)} ({size})."
        );
        return ExitCode.Done;
    }

    /// <summary>Only a job records damage, so the cluster is asked to read the same backup.</summary>
    private static async Task ReportDamageAsync(Call call, StoredBackup copy)
    {
        try
        {
            var request = new RestoreBackupRequest
            {
                Instance = copy.Subject,
                Copy = copy.Id,
                OnlyVerify = true,
            };
            Report.Note(call.Terminal, $"job {(await SendAsync(call, request)).Versions[0]} verifies the backup on its node.");
        }
        catch (RpcException failure)
        {
            Report.Note(call.Terminal, $"the cluster did not verify the backup: {failure.Status.Detail}");
        }
    }

    private static async Task AuditAsync(Call call, TakeBackupRequest request) =>
        await call.Once(options => call.Daemon.Backups.TakeBackupAsync(request, options));
}
