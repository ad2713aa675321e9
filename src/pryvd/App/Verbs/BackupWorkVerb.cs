using System.Runtime.Versioning;
using Pryvd.Backup;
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
        return verb.WithAction(globals, call =>
            BackupWorkProcess.RunAsync(call.Terminal.Environment, call.Terminal.Out.WriteLine, call.Stop)
        );
    }
}
