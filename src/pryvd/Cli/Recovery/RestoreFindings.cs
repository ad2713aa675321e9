using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Recovery;

/// <summary>Finds the projects whose code, files and database were not restored from the same moment.</summary>
internal static class RestoreFindings
{
    public static IEnumerable<string> DescribeOutdated(GetRestoreReply restore) =>
        from project in restore.Outdated
        let version = restore.Instances.Where(instance => instance.Project == project).Max(instance => instance.Version)
        select $"{project} stays stopped, because its data was written by version {version}, and the backups have only an earlier "
            + $"version. Apply the file of version {version}, and then run '{Suggestion.Start.For(project)}'.";

    /// <summary>Returns by how much an instance's data is older than the archived database of its project, or 0.</summary>
    public static long BehindDatabaseMs(GetRestoreReply restore, RestoredInstance files)
    {
        if (files.BackupMs == 0 || HasLog(files))
        {
            return 0;
        }

        return restore
            .Instances.Where(other => other.Project == files.Project && HasLog(other))
            .Select(database => database.BackupMs - files.BackupMs)
            .Append(0)
            .Max();
    }

    public static IEnumerable<string> DescribeOlderFiles(GetRestoreReply restore)
    {
        foreach (var project in restore.Instances.GroupBy(instance => instance.Project))
        {
            var oldest = project.MaxBy(instance => BehindDatabaseMs(restore, instance))!;
            var behindMs = BehindDatabaseMs(restore, oldest);
            if (behindMs == 0)
            {
                continue;
            }

            yield return $"The files of {project.Key} are {Age.Format(behindMs)} older than its database, so rows may refer to missing files.";

            // After a drill, the command would go to the production cluster.
            if (!restore.Drill)
            {
                yield return $"'{Suggestion.Restore.For(project.Key)} --at {Times.Rfc3339(oldest.BackupMs)}' returns both "
                    + "to one moment, and loses the later commits.";
            }
        }
    }

    private static bool HasLog(RestoredInstance instance) => RecoveryPoint.Parse(instance.Backup).UntilMs is not null;
}
