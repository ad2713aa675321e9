using Pryvd.Agent.Drivers;
using Pryvd.Hosting;

namespace Pryvd.Dev;

/// <summary>
/// Asks a running 'pryvd dev' from another process to switch a node off or on. A node is off while a file with the suffix .off
/// exists beside its data folder.
/// </summary>
internal static class DevSwitch
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private static IEnumerable<string> Names => Enumerable.Range(1, DevCluster.MaxNodes).Select(number => $"n{number}");

    public static bool IsOff(string dataDir) => File.Exists(FileOf(dataDir));

    public static void SwitchAllOn(string folder)
    {
        foreach (var name in Names)
        {
            File.Delete(FileOf(Path.Combine(folder, name)));
        }
    }

    /// <summary>Returns when the node's processes have ended, or when its daemon has been started.</summary>
    /// <exception cref="DevException">The cluster does not run, has no such node, or did not react.</exception>
    public static async Task SwitchAsync(string folder, string node, bool isOn, CancellationToken stop)
    {
        if (!DevFolder.IsInUse(folder))
        {
            throw new DevException($"No 'pryvd dev' is running with the data in {folder}. Start it, or name its --data-dir.");
        }

        var dataDir = Path.Combine(folder, node);
        var processes = new NodeProcesses(dataDir);
        if (!Names.Contains(node) || !(IsOff(dataDir) || processes.AreRunning))
        {
            throw new DevException($"The development cluster has no node '{node}'. Its nodes are called n1, n2 and so on.");
        }

        if (isOn)
        {
            File.Delete(FileOf(dataDir));
        }
        else
        {
            await File.WriteAllTextAsync(FileOf(dataDir), "", stop);
        }

        for (var deadline = Deadline.In(Timeout); processes.AreRunning != isOn; )
        {
            if (deadline.IsExpired)
            {
                throw new DevException($"'pryvd dev' has not switched {node} within {Timeout.TotalSeconds:0} s. See its output.");
            }

            await Task.Delay(PollInterval, TimeProvider.System, stop);
        }
    }

    private static string FileOf(string dataDir) => $"{dataDir}.off";
}
