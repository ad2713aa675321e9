using System.CommandLine;
using System.Runtime.Versioning;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Operations.Work;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// The command for the helper process that a node starts when it refreshes the standby copy of an instance's data.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class ChangedBlocksVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var digests = new Option<bool>(FileDigests.Option)
        {
            Description = "Print digests of whole files instead",
            Hidden = true,
        };
        var verb = new Verb(
            HotSource.Verb,
            $"Report which blocks of large files in {HotSource.Variable} have changed (used internally by the daemon)",
            $"pryvd {HotSource.Verb}"
        )
        {
            Hidden = true,
        };
        verb.Add(digests);
        return verb.WithAction(globals, async call =>
        {
            var home = call.Terminal.Environment(HotSource.Variable)
                ?? throw CliException.Usage($"{HotSource.Variable} must be set to a folder.");
            var output = JoinedPipe.Output(
                call.Terminal.Pipe ?? throw CliException.Usage("The output is binary and cannot be written to a terminal.")
            );
            var input = JoinedPipe.Input(call.Terminal.In);
            if (call.Value(digests))
            {
                await Task.Run(() => FileDigests.Serve(home, input, output, call.Stop), call.Stop);
                return ExitCode.Done;
            }

            await Task.Run(() => new HotSource(home, input, output).Run(call.Stop), call.Stop);
            return ExitCode.Done;
        });
    }
}
