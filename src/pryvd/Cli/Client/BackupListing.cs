using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Operations;

namespace Pryvd.Cli.Client;

/// <summary>The backups in a repository. The daemon lists and deletes them, unless --place is given.</summary>
/// <param name="OwnCluster">The name under which the cluster stores backups, or null with --place.</param>
/// <param name="Direct">The repository, if this machine has opened it itself.</param>
internal sealed record BackupListing(IReadOnlyList<StoredBackup> All, string? OwnCluster, IBackupCatalog? Direct)
{
    /// <summary>When the project that has the name now was first deployed, if the cluster has told.</summary>
    public long? ProjectSinceMs { get; private init; }

    /// <summary>Pruning rewrites parts of the repository, which can take hours.</summary>
    private static readonly TimeSpan DeleteTimeout = TimeSpan.FromDays(1);

    public static async Task<BackupListing> ReadAsync(Call call, BackupLocationOptions location)
    {
        if (location.ExplicitLocation(call) is not null)
        {
            return await ReadDirectlyAsync(call, location);
        }

        var reply = await call.Once(
            options => call.Daemon.Backups.ListBackupsAsync(new ListBackupsRequest(), options),
            Call.DefaultLongTimeout
        );
        return new BackupListing([.. reply.Backups.Select(BackupMessages.FromProto)], reply.Cluster, null);
    }

    public static async Task<BackupListing> ReadDirectlyAsync(Call call, BackupLocationOptions location, bool mayRunOnNode = true)
    {
        var catalog = BackupLocationOptions.CatalogOf(call, await location.OpenAsync(call, mayRunOnNode));
        return new BackupListing(await catalog.ListAsync(call.Stop), await location.ClusterAsync(call), catalog);
    }

    /// <summary>Marks the backups of earlier projects with the subject's name, which only the cluster can tell from the current one.</summary>
    public async Task<BackupListing> OfCurrentProjectAsync(Call call, string subject)
    {
        if (StoredBackup.ComponentOf(subject) is not { } component)
        {
            return this;
        }

        try
        {
            var history = await Versions.Read(call, component, new ReadMode { Stale = true });
            var marked = await call.Once(
                options => call.Daemon.Backups.ListBackupsAsync(new ListBackupsRequest { Subject = subject }, options),
                Call.DefaultLongTimeout
            );
            var earlier = marked.Backups.Where(backup => backup.OfDeletedProject).Select(backup => backup.Id).ToHashSet();
            return this with
            {
                All = [.. All.Select(backup => backup with { IsOfOtherLife = earlier.Contains(backup.Id) })],
                ProjectSinceMs = history.Deleted is null ? history.Versions.LastOrDefault()?.TimeMs : null,
            };
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            return this;
        }
    }

    /// <summary>Deletes backups. The last good copy of an instance needs --accept-loss, or a second confirmation.</summary>
    public async Task DeleteAsync(Call call, IReadOnlyList<StoredBackup> backups, bool yes, bool acceptLoss)
    {
        if (await TryDeleteAsync(call, backups, acceptLoss) is not { } loss)
        {
            return;
        }

        if (yes || acceptLoss)
        {
            throw new CliException(ExitCode.Conflict, $"Nothing was deleted. {loss}", "add --accept-loss to delete it anyway");
        }

        await Question.Confirm(call, yes: false, loss);
        await DeleteAsync(call, backups, yes: true, acceptLoss: true);
    }

    /// <returns>The loss that prevented the deletion, or null on success.</returns>
    private async Task<string?> TryDeleteAsync(Call call, IReadOnlyList<StoredBackup> backups, bool acceptLoss)
    {
        if (Direct is not null)
        {
            await Direct.DeleteAsync(backups, line => Report.Note(call.Terminal, line), call.Stop);
            return null;
        }

        try
        {
            var request = new DeleteBackupsRequest { Ids = { backups.Select(backup => backup.Id) }, AcceptLoss = acceptLoss };
            await call.Daemon.Backups.DeleteBackupsAsync(request, call.StreamOptions(DeleteTimeout));
            return null;
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.Aborted)
        {
            return failure.Status.Detail;
        }
    }
}
