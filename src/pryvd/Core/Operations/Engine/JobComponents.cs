using Pryvd.Backup;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Finds the components that jobs, their subjects and backups belong to.</summary>
internal static class JobComponents
{
    /// <summary>Returns the components that a job works on, with null for each of its other subjects.</summary>
    public static IReadOnlyList<string?> All(Job job) =>
        job.Kind == BackupJob.Kind.Name ? [.. BackupJob.AllOf(job).Select(OfBackup)] : [.. job.Subjects.Select(OfSubject)];

    public static string? OfBackup(string subject) => StoredBackup.ComponentOf(subject);

    public static string? OfSubject(string subject) =>
        subject.Split('/') is ["component" or "instance" or "user" or "restore-test" or Drills.Kind, var component, ..]
            ? component
            : null;
}
