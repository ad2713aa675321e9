using System.CommandLine;
using System.Runtime.Versioning;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;
using Pryvd.Operations.Work;

namespace Pryvd.Cli.Verbs;

/// <summary>The program that a node starts while a standby of one of its instances is brought up to date.</summary>
[SupportedOSPlatform("linux")]
internal static class ChangedBlocksVerb
{
    public static Verb Create(Kit kit)
    {
        var digests = new Option<bool>(FileDigests.Option) { Description = "Print digests of whole files instead", Hidden = true };
        var verb = new Verb(HotSource.Verb, $"Say which blocks of large files in {HotSource.Variable} have changed; the daemon starts it", $"pryvd {HotSource.Verb}") { Hidden = true };
        verb.Add(digests);
        return verb.Does(kit, async call =>
        {
            var home = call.Terminal.Environment(HotSource.Variable) ?? throw CliException.Usage($"{HotSource.Variable} names no folder.");
            var output = JoinedPipe.Output(call.Terminal.Pipe ?? throw CliException.Usage("The answer is for programs; a terminal cannot take it."));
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
