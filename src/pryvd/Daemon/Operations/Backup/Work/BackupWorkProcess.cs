using System.Runtime.Versioning;
using Pryvd.Agent.Drivers;
using Pryvd.Backup;

namespace Pryvd.Operations.Work;

/// <summary>The entry point of the helper process that carries out one backup task, with the component's hooks.</summary>
[SupportedOSPlatform("linux")]
internal static class BackupWorkProcess
{
    public static async Task<int> RunAsync(Func<string, string?> environment, Action<string> report, CancellationToken cancel)
    {
        if (SaveHooks.Take() is not { } hooks)
        {
            return await BackupProcess.RunAsync(environment, report, null, cancel);
        }

        await using var driver = new GuardDriver(hooks.Data);
        return await BackupProcess.RunAsync(environment, report, new SaveHooksRunner(hooks, driver), cancel);
    }
}
