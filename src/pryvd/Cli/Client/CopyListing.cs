using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Cli.Client;

/// <summary>Lists the copies of instance data on the nodes and in backups, for the <c>pryvd data</c> commands.</summary>
internal sealed class CopyListing(Call call)
{
    public Task<ListCopiesReply> OnNodesAsync(string component, bool measure) =>
        call.Once(
            options =>
                call.Daemon.Data.ListCopiesAsync(new ListCopiesRequest { Component = component, Measure = measure }, options),
            TimeSpan.FromSeconds(15)
        );

    /// <summary>Lists the copies on the nodes and the backups, with their sizes.</summary>
    public Task<ListCopiesReply> WithBackupsAsync(string component)
    {
        var request = new ListCopiesRequest
        {
            Component = component,
            Measure = true,
            WithBackups = true,
        };
        return call.Once(options => call.Daemon.Data.ListCopiesAsync(request, options), Call.DefaultLongTimeout);
    }

    /// <summary>Lists the backups, or none if the cluster has no repository.</summary>
    public async Task<BackupListing> BackupsAsync(ListCopiesReply reply) =>
        reply.Backups is null
            ? new BackupListing([], null, null)
            : await BackupListing.ReadAsync(call, new BackupLocationOptions());

    /// <exception cref="CliException">No instance backup of this cluster has the given id.</exception>
    public StoredBackup RequireBackup(ListCopiesReply reply, BackupListing stored, string id)
    {
        var own = stored.All.Where(backup => backup.Cluster == stored.OwnCluster && InstanceId.TryParse(backup.Subject, out _));
        if (own.FirstOrDefault(backup => backup.ShortId == id || backup.Id == id) is { } found)
        {
            return found;
        }

        NoteUnlisted(reply);
        throw new CliException(
            ExitCode.NotFound,
            $"There is no copy '{Visible.Sanitize(id)}'.",
            "'pryvd data list' shows all copies"
        );
    }

    /// <summary>Tells the user which nodes could not be queried and may store further data copies.</summary>
    public void NoteUnlisted(ListCopiesReply reply)
    {
        foreach (var nodes in reply.Unlisted.GroupBy(node => node.Reason, node => node.Node))
        {
            var reason = CopyCodes.Parse(nodes.Key, UnlistedReason.NoAnswer) switch
            {
                UnlistedReason.Removed => "removed from the cluster",
                _ => "no answer",
            };
            Report.Note(call.Terminal, $"copies on {string.Join(", ", nodes.Distinct())} are not listed: {reason}.");
        }
    }

    /// <summary>
    /// After a component was permanently deleted (purged), prints the copies and backups of its data that still exist.
    /// </summary>
    public async Task NoteAfterPurgeAsync(string component)
    {
        ListCopiesReply reply;
        try
        {
            reply = await OnNodesAsync(component, measure: false);
        }
        catch (RpcException failure) when (failure.StatusCode != StatusCode.Cancelled)
        {
            // The command does not fail, because the purge has already been committed.
            Report.Note(call.Terminal, "the remaining copies could not be listed; 'pryvd data list' shows them.");
            return;
        }

        foreach (
            var copy in reply.Copies.Where(copy => copy.Role == CopyCodes.Format(CopyRole.Orphaned) || copy.MountPoint.Length > 0)
        )
        {
            var advice =
                copy.MountPoint.Length > 0 ? $"until you unmount {copy.MountPoint}" : $"until 'pryvd data delete {copy.Id}'";
            Report.Note(call.Terminal, $"{Visible.Sanitize($"homes/{copy.Folder} stays on {copy.Node} {advice}")}.");
        }

        NoteUnlisted(reply);
        if (reply.Backups is not null)
        {
            Report.Note(call.Terminal, $"backups stay until they expire; 'pryvd backup forget {component}' deletes them now.");
        }
    }

    /// <summary>
    /// Describes a data copy for a confirmation prompt, such as "the retired copy of core/0 on n1 from 2026-05-01 12:00".
    /// </summary>
    public string Describe(CopyInfo copy)
    {
        if (copy.Role == BackupMessages.Role)
        {
            return RecoveryPoint.Parse(copy.Id).UntilMs is null
                ? $"the backup of {call.NameOf(copy.Instance)} from {call.Output.Time(copy.TimeMs)}"
                : $"the backup of {call.NameOf(copy.Instance)} and its archived commits up to {call.Output.Time(copy.TimeMs)}";
        }

        var subject = copy.Instance.Length > 0 ? $" of {call.NameOf(copy.Instance)}" : "";
        var time = copy.TimeMs > 0 ? $", from {call.Output.Time(copy.TimeMs)}" : "";
        return $"the {copy.Role.Replace('_', '-')} copy{subject} on {copy.Node} (homes/{copy.Folder}{time})";
    }

    public string Describe(StoredBackup backup) => Describe(BackupMessages.ToCopy(backup));
}
