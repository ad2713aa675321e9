using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class VarDelete
{
    public static Verb Create(GlobalOptions globals)
    {
        var keys = new Argument<string[]>("KEY") { Description = "The variables", Arity = ArgumentArity.OneOrMore };
        var scope = Flags.Scope();
        var ifVersion = Flags.IfVersion();
        return new Verb(
            "delete",
            "Delete variables; their history stays",
            "pryvd var delete smtp_host smtp_port",
            "pryvd var delete --scope node/n1 rack --if-version 2"
        )
        {
            keys,
            scope,
            ifVersion,
        }.WithAction(globals, async call =>
        {
            var names = call.Value(keys).Distinct().ToList();
            var (from, version) = (call.Value(scope) ?? call.DefaultScope, call.Value(ifVersion));
            if (names.Count > 1 && version is not null)
            {
                throw CliException.Usage("--if-version applies to one variable.", "delete the variables one at a time");
            }

            // A misspelt key must not leave half of the variables deleted.
            foreach (var name in names.Count > 1 ? names : [])
            {
                await call.Read(options => call.Daemon.Vars.GetVarAsync(new GetVarRequest { Key = name, Scope = from }, options));
            }

            call.AffectsRecoveryFile = names.Exists(Model.BackupSettings.OpensRepository);
            var all = new WriteReply();
            foreach (var name in names)
            {
                all.MergeFrom(await DeleteAsync(call, from, name, version));
            }

            call.Output.Print(
                JsonViews.Write(all),
                [.. names.Select(name => $"{Visible.Sanitize(name)} is deleted from {from}.")]
            );
            VarSet.PrintNotes(call, all.Notes);
        });
    }

    private static Task<WriteReply> DeleteAsync(Call call, string scope, string key, long? ifVersion)
    {
        var request = new DeleteVarRequest { Key = key, Scope = scope };
        if (ifVersion is { } version)
        {
            request.IfVersion = version;
        }

        return call.Write(request, options => call.Daemon.Vars.DeleteVarAsync(request, options));
    }
}
