using System.CommandLine;
using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Operations;

namespace Pryvd.Cli.Verbs;

internal static class BackupRestore
{
    public static Verb Create(GlobalOptions globals)
    {
        var what = new Argument<string?>("WHAT")
        {
            Description = "An instance, or 'cluster' if --to is given",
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
            cause,
            detach,
            yes,
        }.WithAction(globals, async call =>
        {
            var repository = await location.OpenAsync(
                call,
                mayRunOnNode: !await IsLocalFolderAsync(call, call.Value(to), location)
            );
            var copies = await choice.CandidatesAsync(
                call,
                location,
                await BackupLocationOptions.CatalogOf(call, repository).ListAsync(call.Stop)
            );
            if (call.Value(lost))
            {
                return await new LostInstances(call).RestoreAsync(
                    name => choice.Choose(call, copies, name),
                    call.Value(to) ?? "",
                    call.Value(yes),
                    call.Value(cause) ?? "",
                    call.Value(detach)
                );
            }

            var copy = choice.Choose(call, copies, user.SubjectOr(call, call.Optional(what), copies));
            var node =
                call.Value(to) is { } text
                && location.ExplicitLocation(call) is null
                && await LostInstances.IsTargetNode(call, copy.Subject, text)
                    ? text
                    : "";
            if (node.Length == 0 && call.Value(to) is { } folder)
            {
                return await FetchAsync(
                    call,
                    repository,
                    copy,
                    Path.GetFullPath(folder),
                    location.ExplicitLocation(call) is null
                );
            }

            if (copy.Subject == StoredBackup.ClusterSubject || location.ExplicitLocation(call) is not null)
            {
                throw CliException.Usage(
                    "Without the cluster, only the files can be restored.",
                    "add --to FOLDER; docs/recovery.md explains how to rebuild a cluster from them"
                );
            }

            if (call.Value(user.Name) is { } name)
            {
                return await new UserRestoreFlow(call, name, copy).RunAsync(
                    call.Value(yes),
                    call.Value(cause) ?? "",
                    call.Value(detach)
                );
            }

            var since = call.Value(yes) ? "" : await LostInstances.WrittenSince(call, copy.Subject);
            await Question.Confirm(
                call,
                call.Value(yes),
                $"{copy.Subject} will be restored to its data from {call.Output.Time(copy.Time.ToUnixTimeMilliseconds())}. {since}"
            );
            return await StartAsync(
                call,
                copy,
                onlyVerify: false,
                call.Value(cause) ?? "",
                call.Value(detach),
                node,
                call.Value(mayLeave)
            );
        });
    }

    /// <summary>
    /// Whether the restore target is a folder on this machine, although the CLI is connected to a remote cluster over ssh.
    /// </summary>
    private static async Task<bool> IsLocalFolderAsync(Call call, string? target, BackupLocationOptions location)
    {
        if (target is null || location.ExplicitLocation(call) is not null || call.Daemon.Host is null)
        {
            return false;
        }

        var reply = await call.Read(options => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest(), options));
        return reply.Nodes.All(node => node.Name != target);
    }

    /// <summary>Starts the restore job and shows its progress, unless the user asked not to wait.</summary>
    public static async Task<int> StartAsync(
        Call call,
        StoredBackup copy,
        bool onlyVerify,
        string cause,
        bool detach,
        string to = "",
        bool mayLeave = false
    ) =>
        await JobStart.FollowAsync(
            call,
            await RequestAsync(call, copy, onlyVerify, cause, to, mayLeave),
            detach,
            onlyVerify ? "verifies the backup" : "restores the instance"
        );

    public static Task<WriteReply> RequestAsync(
        Call call,
        StoredBackup copy,
        bool onlyVerify,
        string cause,
        string to = "",
        bool mayLeave = false
    ) =>
        SendAsync(
            call,
            BackupJob.UserOf(copy.Subject) is var (component, user)
                ? new RestoreBackupRequest
                {
                    User = user,
                    Component = component,
                    Copy = copy.Id,
                    OnlyVerify = onlyVerify,
                    Cause = cause,
                }
                : new RestoreBackupRequest
                {
                    Instance = copy.Subject,
                    Copy = copy.Id,
                    OnlyVerify = onlyVerify,
                    Cause = cause,
                    To = to,
                    MayLeave = mayLeave,
                }
        );

    public static Task<WriteReply> SendAsync(Call call, RestoreBackupRequest request) =>
        call.Write(request, options => call.Daemon.Backups.RestoreBackupAsync(request, options));

    private static async Task<int> FetchAsync(
        Call call,
        Repository repository,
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

        var size = await BackupLocationOptions
            .CatalogOf(call, repository)
            .FetchAsync(copy.Id, folder, line => Report.Note(call.Terminal, line), call.Stop);
        call.Output.Print(
            new JsonObject { ["id"] = copy.Id, ["folder"] = folder },
            $"Backup {copy.ShortId} of {copy.Subject} is in {Visible.Sanitize(folder)} ({size})."
        );
        return ExitCode.Done;
    }

    private static async Task AuditAsync(Call call, TakeBackupRequest request)
    {
        try
        {
            await call.Once(options => call.Daemon.Backups.TakeBackupAsync(request, options));
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.Unimplemented)
        {
            // A daemon of release 0.3 cannot record downloads in the audit log, so continue without a record. Until 0.7: this
            // case is needed only for such daemons.
        }
    }
}
