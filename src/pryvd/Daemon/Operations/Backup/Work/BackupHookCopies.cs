using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Operations.Work;

/// <summary>
/// Manages the data dumps that components write with their <c>backup</c> hook. A dump is needed because the files of a running
/// database cannot be copied safely. The dump is written next to the instance's data folder. When the backup is restored, the
/// dump becomes the data folder.
/// </summary>
internal sealed class BackupHookCopies(AgentPaths paths, HookRunner hooks, IDriver driver)
{
    /// <summary>Disk space that must remain free for this node's Raft log and cluster state.</summary>
    private const long ReservedBytes = 256L << 20;

    private static readonly TimeSpan DeleteTimeout = TimeSpan.FromHours(1);

    /// <summary>Prepares the folder and the 'backup' hook for dumping an instance's data.</summary>
    /// <param name="job">The backup job. Its leftover files are deleted when it finishes.</param>
    /// <param name="assignment">An instance that has data on this node.</param>
    /// <returns>The dump folder and the hook that fills it, or null if the data folder can be backed up directly.</returns>
    /// <exception cref="WorkException">The component cannot write a dump now.</exception>
    public async Task<(string Folder, SaveHooks? Hooks)?> PrepareAsync(long job, Assignment assignment, CancellationToken cancel)
    {
        if (!assignment.Spec.Hooks.ContainsKey(HookNames.Backup))
        {
            return null;
        }

        if (
            !(await driver.ListAsync(cancel)).Any(run =>
                run.Instance == PartAssignments.ForHook(assignment, HookNames.Backup).Instance && run.End is null
            )
        )
        {
            return !assignment.Wanted
                ? null
                : throw new WorkException(
                    $"{assignment.DisplayName} is not running, so its '{HookNames.Backup}' hook cannot copy the data. To "
                        + "back up the files directly, first stop the project with 'pryvd component stop "
                        + $"{assignment.Instance.Component}'"
                );
        }

        try
        {
            var folder = Create(job, assignment);
            var environment = new Dictionary<string, string>
            {
                [InstanceVariables.Backup] =
                    assignment.Spec.Kind == MemberKind.Database ? ReplicaFolders.MountOf(ReplicaFolders.Backup) : folder,
            };
            var hook = ReadyHook.From(
                HookNames.Backup,
                await hooks.PrepareAsync(assignment, HookNames.Backup, environment, cancel)
            );

            // Let the backup process delete the dump folder, so that a large deletion does not block the daemon's other tasks.
            var deletion = new ReadyHook(
                HookNames.Backup,
                assignment.Spec.Kind == MemberKind.Database
                    ? ["/usr/bin/find", folder, "-xdev", "-mindepth", "1", "-delete"]
                    : ["/bin/rm", "-rf", "--one-file-system", "--", folder],
                new Dictionary<string, string>(),
                "/",
                null,
                DeleteTimeout,
                "",
                null
            );
            return (folder, new SaveHooks($"{assignment.Instance}", paths.Data, hook) { After = deletion });
        }
        catch (IOException failure)
        {
            throw new WorkException($"{assignment.DisplayName} cannot write a copy of its data: {failure.Message}");
        }
    }

    private string Create(long job, Assignment assignment)
    {
        var (home, folder) = (paths.Home(assignment.Instance), paths.Staging(assignment.Instance, job));
        CopyStore.Delete(folder);
        if (assignment.Spec.Kind == MemberKind.Database)
        {
            folder = $"{home}/{ReplicaFolders.Backup}";
            Array.ForEach(Directory.GetFileSystemEntries(folder), CopyStore.Delete);
        }

        var (needed, free) = (DirectoryTree.Size(home), new DataDisk(home).AvailableFreeSpace - ReservedBytes);
        if (needed > free)
        {
            throw new IOException(
                $"the data needs {Quantities.FormatApproximateSize(needed)}, but only "
                    + $"{Quantities.FormatApproximateSize(Math.Max(0, free))} of disk space is available"
            );
        }

        DurableFile.CreateFolder(folder);
        HomeMarker.Read(home)!.Write(folder);
        UserAccount.ChownToComponentUser(folder, PartAssignments.ForHook(assignment, HookNames.Backup).Spec);
        return folder;
    }
}
