using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations;

/// <summary>Checks whether deleting backups would lose the best remaining data of an instance.</summary>
public static class BackupDeletion
{
    /// <summary>Returns a description of the loss, or null if each instance still has live data or a better backup.</summary>
    /// <param name="stored">All backups in the repository.</param>
    /// <param name="isPurged">Whether an operator has already given up the data of a component.</param>
    public static string? FindLoss(
        IEnumerable<StoredBackup> deleted,
        IEnumerable<StoredBackup> stored,
        ListCopiesReply onNodes,
        Func<string, bool> isPurged,
        long nowMs
    )
    {
        var live = onNodes
            .Copies.Where(copy => copy.HasMarker && copy.Deletion == CopyCodes.Format(DeleteVerdict.Live))
            .Select(copy => InstanceId.TryParse(copy.Instance, out var instance) ? instance.First : default)
            .ToHashSet();
        var subjects = CopyPolicy
            .LastGoodBackups(stored.Where(backup => backup.Cluster == onNodes.Backups?.Cluster), nowMs)
            .IntersectBy(deleted.Select(backup => backup.Id), backup => backup.Id)
            .Select(backup => backup.Subject)
            .Where(subject => InstanceId.TryParse(subject, out var id) && !live.Contains(id) && !isPurged(id.Component))
            .Distinct()
            .ToList();
        return subjects.Count == 0
            ? null
            : $"The deletion may remove the last good copy of {string.Join(", ", subjects)}: no node reports live data.";
    }
}
