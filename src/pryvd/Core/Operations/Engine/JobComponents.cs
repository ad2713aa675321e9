using Pryvd.Backup;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Finds the components that jobs, their subjects and backups belong to.</summary>
internal static class JobComponents
{
    /// <summary>Returns the components that a job works on, with null for each of its other subjects.</summary>
    public static IReadOnlyList<string?> All(Job job) =>
        job.Kind == BackupJob.Kind.Name ? [.. BackupJob.AllOf(job).Select(OfBackup)] : [.. job.Subjects.Select(OfSubject)];

    /// <summary>The job of a clone belongs to the original, because it may outlast the clone's record.</summary>
    public static IReadOnlyList<string?> Owners(Job job) =>
        job.Get(CloneJob.CloneName).Length > 0 ? [job.Get(Job.CloneOf)] : All(job);

    public static string? OfBackup(string subject) => StoredBackup.ComponentOf(subject);

    public static string? OfSubject(string subject) =>
        subject.Split('/') is ["component" or "instance" or "user" or "restore-test" or Drills.Kind, var component, ..]
            ? component
            : null;
}
