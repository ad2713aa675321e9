using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations;

/// <summary>Converts backups to and from the messages of the API.</summary>
public static class BackupMessages
{
    public const string Role = "backup";
    public const string LogRole = "archive";

    public static BackupInfo ToProto(StoredBackup backup)
    {
        var info = new BackupInfo
        {
            Id = backup.Id,
            Subject = backup.Subject,
            Cluster = backup.Cluster,
            Node = backup.Node,
            Generation = backup.Generation,
            TimeMs = backup.Time.ToUnixTimeMilliseconds(),
            Incomplete = backup.IsIncomplete,
            Series = backup.Series,
            AfterDeploy = backup.IsAfterDeploy,
            Project = backup.Project,
            OfDeletedProject = backup.IsOfOtherLife,
            ReplacedMs = backup.ReplacedMs,
        };
        if (backup.Size is { } bytes)
        {
            info.Bytes = bytes;
        }

        if (backup.IsPointInTime is { } isConsistent)
        {
            info.Consistent = isConsistent;
        }

        return info;
    }

    public static StoredBackup FromProto(BackupInfo info) =>
        new(
            info.Id,
            info.Subject,
            info.Cluster,
            info.Node,
            info.Generation,
            DateTimeOffset.FromUnixTimeMilliseconds(info.TimeMs),
            info.HasBytes ? info.Bytes : null
        )
        {
            IsIncomplete = info.Incomplete,
            Series = info.Series,
            IsAfterDeploy = info.AfterDeploy,
            Project = info.Project,
            IsOfOtherLife = info.OfDeletedProject,
            ReplacedMs = info.ReplacedMs,
            IsPointInTime = info.HasConsistent ? info.Consistent : null,
        };

    public static CopyInfo ToCopy(StoredBackup backup)
    {
        var copy = new CopyInfo
        {
            Id = backup.ShortId,
            Instance = backup.Subject,
            Role = Role,
            Reason = CopyCodes.Format(CopyReason.None),
            TimeMs = backup.Time.ToUnixTimeMilliseconds(),
            Complete = !backup.IsIncomplete,
            Inconsistent = backup.IsPointInTime == false,
        };
        if (backup.Size is { } bytes)
        {
            copy.Bytes = bytes;
        }

        return copy;
    }

    /// <summary>Adds the cluster's backups of instances to a list of copies, with their expiry times.</summary>
    /// <param name="component">Empty for all components.</param>
    public static void AddTo(
        ListCopiesReply list,
        string component,
        IEnumerable<StoredBackup> stored,
        ComponentTables running,
        DateTimeOffset now
    )
    {
        var policy = list.Backups;
        var own = stored.Where(backup => backup.Cluster == policy.Cluster).ToList();
        var settings = new BackupSettings
        {
            To = "",
            Keep = policy.Keep,
            Schedule = policy.Schedule,
            ScheduleSetMs = 0,
            Rate = 0,
        };
        var expiry = Retention.ExpiryTimes(
            settings,
            own,
            new BackupSubjects(policy.Scheduled, policy.Unscheduled).WithPurges(running),
            now
        );
        var copies = list.Copies.ToList();
        foreach (var backup in own.Where(backup => backup.IsSelectedBy(component) && InstanceId.TryParse(backup.Subject, out _)))
        {
            var copy = ToCopy(backup);
            if (expiry.TryGetValue(backup.Id, out var expires))
            {
                copy.ExpiresMs = expires.ToUnixTimeMilliseconds();
            }

            copies.Add(copy);
            if (
                backup.LogUntil is { } until
                && backup
                    == own.Where(other => other.Series == backup.Series && other.LogUntil == until).MaxBy(other => other.Time)
            )
            {
                var log = new CopyInfo(copy)
                {
                    Id = backup.Series[..Math.Min(8, backup.Series.Length)],
                    Role = LogRole,
                    TimeMs = (IdleLogs.Extend(backup, list.IdleLogs).IdleUntil ?? until).ToUnixTimeMilliseconds(),
                };
                log.ClearBytes();
                copies.Add(log);
            }
        }

        list.Copies.Clear();
        list.Copies.Add(copies.OrderByDescending(copy => copy.TimeMs));
    }
}
