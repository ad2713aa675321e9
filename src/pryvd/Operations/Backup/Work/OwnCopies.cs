using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Copies of their data that components write for a backup (hook <c>backup</c>), because the files of a running database cannot
/// simply be copied. A copy is written next to the home, and a restore turns it into the home.
/// </summary>
internal sealed class OwnCopies(AgentPaths paths, HookRunner hooks, IDriver driver)
{
    /// <summary>Disk space reserved for the log and the state of this node.</summary>
    private const long SpareBytes = 256L << 20;

    private static readonly TimeSpan Longest = TimeSpan.FromHours(1);

    /// <param name="job">The backup job. Its leftover files are deleted when it finishes.</param>
    /// <param name="held">An instance that has data on this node.</param>
    /// <returns>The folder and the hook that fills it, or null if the home itself can be backed up.</returns>
    /// <exception cref="WorkException">The component cannot write a copy now.</exception>
    public async Task<(string Folder, SaveHooks? Hooks)?> PrepareAsync(long job, Assignment held, CancellationToken cancel)
    {
        if (!held.Spec.Hooks.ContainsKey(HookNames.Backup))
        {
            return null;
        }

        if (!(await driver.ListAsync(cancel)).Any(run => run.Instance == PartOrders.OfHook(held, HookNames.Backup).Instance && run.End is null))
        {
            return !held.Wanted ? null
                : throw new WorkException($"{held.Instance} is not running, so its hook {HookNames.Backup} cannot copy the data; to back up the files as they are, stop it first with 'pryvd component stop {held.Instance.Component}'");
        }

        try
        {
            var folder = Create(job, held);
            var there = new Dictionary<string, string> { [InstanceVariables.Backup] = folder };
            var hook = ReadyHook.Of(HookNames.Backup, await hooks.PrepareAsync(held, HookNames.Backup, there, cancel));

            // The backup process deletes the copy, so that a large deletion does not block other work here.
            var deletion = new ReadyHook(HookNames.Backup, ["/bin/rm", "-rf", "--one-file-system", "--", folder], new Dictionary<string, string>(), "/", null, Longest, "", null);
            return (folder, new SaveHooks($"{held.Instance}", paths.Data, hook) { After = deletion });
        }
        catch (IOException failure)
        {
            throw new WorkException($"{held.Instance} cannot write a copy of its data: {failure.Message}");
        }
    }

    private string Create(long job, Assignment held)
    {
        var (home, folder) = (paths.Home(held.Instance), paths.Arriving(held.Instance, job));
        CopyStore.Delete(folder);
        var (needed, free) = (WholeFolder.Size(home), new DriveInfo(paths.Homes).AvailableFreeSpace - SpareBytes);
        if (needed > free)
        {
            throw new IOException($"the data needs {Quantities.Show(needed)}, but only {Quantities.Show(Math.Max(0, free))} of disk space is available");
        }

        DurableFile.CreateFolder(folder);
        HomeMarker.Read(home)!.Write(folder);
        UserAccount.Give(folder, PartOrders.OfHook(held, HookNames.Backup).Spec);
        return folder;
    }
}
