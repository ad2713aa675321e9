using System.Runtime.Versioning;
using Pryvd.Agent.Drivers;
using Pryvd.Backup;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;
using Pryvd.Operations.Work;

namespace Pryvd.Cli.Verbs;

/// <summary>The process that a node starts for a backup.</summary>
[SupportedOSPlatform("linux")]
internal static class BackupWorkVerb
{
    public static Verb Create(Kit kit)
    {
        var verb = new Verb(BackupOrder.Verb, $"Run the backup task in {BackupOrder.Variable} with restic; the daemon starts it", $"pryvd {BackupOrder.Verb}") { Hidden = true };
        return verb.Does(kit, RunAsync);
    }

    private static async Task<int> RunAsync(Call call)
    {
        if (SaveHooks.Take() is not { } hooks)
        {
            return await BackupProcess.RunAsync(call.Terminal.Environment, call.Terminal.Out.WriteLine, null, call.Stop);
        }

        await using var driver = new GuardDriver(hooks.Data);
        return await BackupProcess.RunAsync(call.Terminal.Environment, call.Terminal.Out.WriteLine, new SaveSurroundings(hooks, driver), call.Stop);
    }
}
