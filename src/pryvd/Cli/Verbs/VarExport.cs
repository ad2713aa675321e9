using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.VarFiles;

namespace Pryvd.Cli.Verbs;

internal static class VarExport
{
    public static Verb Create(GlobalOptions globals)
    {
        var scope = Flags.Scope("--scope", "Only this scope [default: all]");
        var reveal = Flags.Reveal();
        var stale = Flags.Stale();
        return new Verb(
            "export",
            "Print variables as YAML for 'var import' and other tools; the values of secrets are omitted unless --reveal is given",
            "pryvd var export > vars.yaml",
            "pryvd var export --reveal > secret-vars.yaml"
        )
        {
            scope,
            reveal,
            stale,
        }.WithAction(globals, async call =>
        {
            var request = new ListVarsRequest
            {
                Scope = call.Value(scope) ?? "",
                Reveal = call.Value(reveal),
                Mode = call.Mode(stale),
            };
            var reply = await Pages.All(call, request);
            await call.Terminal.Out.WriteAsync(VarFile.Write(reply.Vars));
            call.Output.Age(reply.Info);
        });
    }
}
