using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Networking;

namespace Pryvd.Cli.Verbs;

internal static class DnsDisable
{
    public static Verb Create(GlobalOptions globals)
    {
        var yes = Flags.Yes();
        return new Verb("disable", "Stop answering for the delegated name", "pryvd dns disable") { yes }.WithAction(
            globals,
            async call =>
            {
                var before = await DnsStatus.RequireAsync(call);
                await Question.Confirm(
                    call,
                    call.Value(yes),
                    $"{before.Zone} and all host names that point to it will stop resolving."
                );
                var request = new DeleteComponentRequest { Name = PublicZone.Component, Data = "purged" };
                var reply = await call.Write(request, options => call.Daemon.Components.DeleteComponentAsync(request, options));
                await new EndWait(call, PublicZone.Component).Deleted();
                var variable = new DeleteVarRequest { Key = PublicZone.Key, Scope = ScopeText.Default };
                await call.Write(variable, options => call.Daemon.Vars.DeleteVarAsync(variable, options));
                call.Output.Print(
                    JsonViews.Write(reply),
                    [
                        $"The nodes no longer answer for {before.Zone}. Delete these records, and change those that point to it:",
                        .. DelegatedName.Records(before).Select(record => $"  {record}"),
                    ]
                );
            }
        );
    }
}
