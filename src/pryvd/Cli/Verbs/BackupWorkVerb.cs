using System.Runtime.Versioning;
using Pryvd.Agent.Drivers;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Operations.Work;

namespace Pryvd.Cli.Verbs;

/// <summary>The command for the helper process that a node starts to carry out a backup.</summary>
[SupportedOSPlatform("linux")]
internal static class BackupWorkVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var verb = new Verb(
            BackupTaskSpec.Verb,
            $"Run the backup task in {BackupTaskSpec.Variable} with restic (used internally by the daemon)",
            $"pryvd {BackupTaskSpec.Verb}"
        )
        {
            Hidden = true,
        };
        return verb.WithAction(globals, RunAsync);
    }

    private static async Task<int> RunAsync(Call call)
    {
        if (SaveHooks.Take() is not { } hooks)
        {
            return await BackupProcess.RunAsync(call.Terminal.Environment, call.Terminal.Out.WriteLine, null, call.Stop);
        }

        await using var driver = new GuardDriver(hooks.Data);
        return await BackupProcess.RunAsync(
            call.Terminal.Environment,
            call.Terminal.Out.WriteLine,
            new SaveHooksRunner(hooks, driver),
            call.Stop
        );
    }
}
