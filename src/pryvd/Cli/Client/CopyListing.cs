using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Cli.Client;

/// <summary>Reads the copies on the nodes and the backups of instances for the <c>data</c> verbs.</summary>
internal sealed class CopyListing(Call call)
{
    private readonly BackupLocationOptions _place = new();

    public Task<ListCopiesReply> OnNodesAsync(string component, bool measure) =>
        call.Once(
            options =>
                call.Daemon.Data.ListCopiesAsync(new ListCopiesRequest { Component = component, Measure = measure }, options),
            TimeSpan.FromSeconds(15)
        );

    /// <summary>Opens the backups of the cluster.</summary>
    public async Task<BackupCatalog> RepositoryAsync() => BackupLocationOptions.CatalogOf(call, await _place.OpenAsync(call));

    /// <summary>All backups that this cluster has made, including those of users and of the cluster's state.</summary>
    public async Task<IReadOnlyList<StoredBackup>> BackupsAsync(ListCopiesReply reply)
    {
        if (reply.Backups is null)
        {
            return [];
        }

        var all = await (await RepositoryAsync()).ListAsync(call.Stop);
        return [.. all.Where(backup => backup.Cluster == reply.Backups.Cluster)];
    }

    /// <summary>When each backup is deleted, by its full id. A backup without an entry has no expiry.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset> ExpiryTimes(BackupPolicyInfo policy, IReadOnlyList<StoredBackup> backups)
    {
        var settings = new BackupSettings
        {
            To = "",
            Keep = policy.Keep,
            Schedule = policy.Schedule,
            ScheduleSetMs = 0,
            Rate = 0,
        };
        var subjects = new BackupSubjects(policy.Scheduled, policy.Unscheduled);
        return Retention.ExpiryTimes(settings, backups, subjects, call.Terminal.Clock.GetUtcNow());
    }

    /// <summary>The instance whose data a backup has. Null for a backup of a user or of the cluster's state.</summary>
    public static InstanceId? InstanceOf(StoredBackup backup) =>
        InstanceId.TryParse(backup.Subject, out var instance) ? instance : null;

    /// <exception cref="CliException">No backup of an instance has the id.</exception>
    public StoredBackup RequireBackup(ListCopiesReply reply, IReadOnlyList<StoredBackup> backups, string id)
    {
        if (
            backups.FirstOrDefault(backup => InstanceOf(backup) is not null && (backup.ShortId == id || backup.Id == id)) is
            { } found
        )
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

    /// <summary>Tells the user which nodes may have further copies.</summary>
    public void NoteUnlisted(ListCopiesReply reply)
    {
        foreach (var nodes in reply.Unlisted.GroupBy(node => node.Reason, node => node.Node))
        {
            var reason = CopyCodes.Parse(nodes.Key, UnlistedReason.NoAnswer) switch
            {
                UnlistedReason.OldVersion => "pryvd before 0.5 cannot list copies",
                UnlistedReason.Removed => "removed from the cluster",
                _ => "no answer",
            };
            Report.Note(call.Terminal, $"copies on {string.Join(", ", nodes.Distinct())} are not listed: {reason}.");
        }
    }

    /// <summary>After a purge, names the copies of the component that the purge does not delete, or not yet.</summary>
    public async Task NoteAfterPurgeAsync(string component)
    {
        ListCopiesReply reply;
        try
        {
            reply = await OnNodesAsync(component, measure: false);
        }
        catch (RpcException failure) when (failure.StatusCode != StatusCode.Cancelled)
        {
            // The purge is committed, so the command has succeeded. A daemon of 0.4 has no list.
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

    /// <summary>A description of a copy for a question, such as "the retired copy of core/0 on n1 from 2026-05-01 12:00".</summary>
    public string Describe(CopyInfo copy)
    {
        var subject = copy.Instance.Length > 0 ? $" of {copy.Instance}" : "";
        var time = copy.TimeMs > 0 ? $", from {call.Output.Time(copy.TimeMs)}" : "";
        return $"the {copy.Role.Replace('_', '-')} copy{subject} on {copy.Node} (homes/{copy.Folder}{time})";
    }

    public string Describe(StoredBackup backup) =>
        $"the backup of {backup.Subject} from {call.Output.Time(backup.Time.ToUnixTimeMilliseconds())}";
}
