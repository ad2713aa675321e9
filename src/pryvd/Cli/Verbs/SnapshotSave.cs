using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class SnapshotSave
{
    public static Verb Create(GlobalOptions globals)
    {
        var file = new Argument<string>("FILE")
        {
            Description = "Output file; an existing file is not overwritten unless --yes is given",
        };
        var yes = Flags.Yes();
        var stale = Flags.Stale();
        stale.Description = "Save this node's local state without a leader; the newest changes may be missing";
        return new Verb("save", "Save a consistent copy of the cluster's state", "pryvd snapshot save /backup/state.snapshot")
        {
            file,
            yes,
            stale,
        }.WithAction(globals, async call =>
        {
            var path = Path.GetFullPath(call.Value(file));
            var bytes = await new SnapshotDownload(call, path, call.Value(yes), call.Mode(stale)).Run();
            call.Output.Print(
                new JsonObject { ["file"] = path, ["bytes"] = bytes },
                $"Saved {bytes} bytes to {Visible.Sanitize(path)}. Check it with 'pryvd snapshot inspect'."
            );
        });
    }
}
