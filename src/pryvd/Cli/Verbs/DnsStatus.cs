using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class DnsStatus
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb("status", "Show the machines that get visitors, and the records to create", "pryvd dns status").WithAction(
            globals,
            async call =>
            {
                var reply = await RequireAsync(call);
                var aliases = await DelegatedName.AliasesAsync(call, reply.Zone);
                var table = new TextTable("NODE", "ADDRESSES", "PROXY", "NAME SERVER");
                foreach (var node in reply.Nodes)
                {
                    table.Row(
                        node.Node,
                        string.Join(", ", node.Addresses),
                        node.Proxy,
                        node.ParentRecords.Count > 0 ? "yes" : "no"
                    );
                }

                var json = DelegatedName.ToJson(reply, aliases);
                call.Output.Print(json, table, "there are no nodes.");
                if (!call.Output.IsJson)
                {
                    call.Output.Print(json, ["", .. DelegatedName.Instructions(reply, aliases)]);
                }

                if (reply.Problem.Length > 0)
                {
                    Report.Note(
                        call.Terminal,
                        Visible.Sanitize($"the delegation of {reply.Zone} does not work: {reply.Problem}.")
                    );
                }
            }
        );

    public static async Task<GetPublicAddressesReply> RequireAsync(Call call) =>
        await DelegatedName.ReadAsync(call) is { Zone.Length: > 0 } reply
            ? reply
            : throw new CliException(
                ExitCode.NotFound,
                "No name is delegated to the cluster.",
                "enable one with 'pryvd dns enable NAME'"
            );
}
