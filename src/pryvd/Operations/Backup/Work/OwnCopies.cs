using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Copies that components write of their own data for a backup (hook <c>backup</c>), because files that a database writes to cannot simply be copied.
/// Each lies beside the home and is what the home is after a restore.
/// </summary>
internal sealed class OwnCopies(AgentPaths paths, HookRunner hooks, IDriver driver)
{
    /// <summary>Left to the log and the state of this node.</summary>
    private const long SpareBytes = 256L << 20;

    private static readonly TimeSpan Longest = TimeSpan.FromHours(1);

    /// <param name="job">The job that saves the instance. What it leaves is deleted when it is over.</param>
    /// <param name="held">An instance that has data here.</param>
    /// <param name="cancel">Gives up.</param>
    /// <returns>The hook that fills the folder; null where the home itself can be saved.</returns>
    /// <exception cref="WorkException">The component cannot write a copy now.</exception>
    public async Task<(string Folder, SaveHooks? Hooks)?> PrepareAsync(long job, Assignment held, CancellationToken cancel)
    {
        if (!held.Spec.Hooks.ContainsKey(HookNames.Backup))
        {
            return null;
        }

        if (!(await driver.ListAsync(cancel).ConfigureAwait(false)).Any(run => run.Instance == PartOrders.OfHook(held, HookNames.Backup).Instance && run.End is null))
        {
            return !held.Wanted ? null
                : throw new WorkException($"{held.Instance} does not run just now, and only then its hook {HookNames.Backup} can copy the data; to save the files as they are, stop it first with 'pryvd component stop {held.Instance.Component}'");
        }

        try
        {
            var folder = Create(job, held);
            var there = new Dictionary<string, string> { [InstanceVariables.Backup] = folder };
            var hook = ReadyHook.Of(HookNames.Backup, await hooks.PrepareAsync(held, HookNames.Backup, there, cancel).ConfigureAwait(false));

            // By the process that saves it, because nothing else shall wait here while much is deleted.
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
            throw new IOException($"the data takes {Quantities.Show(needed)}, and {Quantities.Show(Math.Max(0, free))} of the disk can be used");
        }

        DurableFile.CreateFolder(folder);
        HomeMarker.Read(home)!.Write(folder);
        UserAccount.Give(folder, PartOrders.OfHook(held, HookNames.Backup).Spec);
        return folder;
    }
}
