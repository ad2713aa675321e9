using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Verbs;

internal static class ComponentAdopt
{
    public static Verb Create(GlobalOptions globals)
    {
        var instance = ComponentArguments.Instance();
        var from = new Option<string>("--from")
        {
            Description =
                "Folder that becomes the instance's data folder. It must be on the same disk as the node's data. Write "
                + "NODE:FOLDER for a folder on another node; the instance then moves to that node. A path that starts "
                + "with homes/ is relative to the node's data folder",
            HelpName = "[NODE:]FOLDER",
            Required = true,
        };
        var asOf = Since.TimeOption(
            "--as-of",
            "Date of the folder's data. Needed if the folder has no pryvd marker file and users were removed from the "
                + "instance. Users removed after this date are deleted from the data before the instance serves requests"
        );
        return new Verb(
            "adopt",
            "Use a folder as the data of an instance whose data is lost",
            "pryvd component adopt core/1 --from /srv/core-1.backup",
            "pryvd component adopt core/1 --from n3:/srv/core-1"
        )
        {
            instance,
            from,
            asOf,
        }.WithAction(globals, async call =>
        {
            var (name, folder) = (await TargetNames.InstanceAsync(call, call.Value(instance)), call.Value(from)!);
            var at = folder.StartsWith('/') ? -1 : folder.IndexOf(':', StringComparison.Ordinal);
            var (node, path) = at < 0 ? ("", folder) : (folder[..at], folder[(at + 1)..]);
            var reply = await ComponentForgetData.Decide(
                call,
                new DecideDataRequest
                {
                    Instance = name,
                    Adopt = path,
                    Node = node,
                    AsOfMs = Since.TimeMs(call, call.Value(asOf)) ?? 0,
                }
            );
            call.Output.Print(
                ComponentForgetData.ToJson(name, reply),
                Visible.Sanitize(
                    $"{name} now uses the data from {folder}, in {reply.Folder} on node {reply.Node}; '{Suggestion.Explain.For(name)}' shows the next steps."
                )
            );
        });
    }
}
