using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class NodeMaintenance
{
    public static Verb Create(GlobalOptions globals)
    {
        var (name, cause, force) = (NodeOperation.Name(), NodeOperation.Cause(), NodeOperation.Force());
        return new Verb(
            "maintenance",
            "Put a node into maintenance: it keeps its instances and gets no new ones. It passes its vote on, and can be "
                + "switched off without being reported as unresponsive",
            "pryvd node maintenance n2 --cause 'new memory'"
        )
        {
            name,
            cause,
            force,
        }.WithAction(globals, async call =>
        {
            var node = call.Value(name);
            var reply = await NodeOperation.Send(
                call,
                NodeActions.Maintenance,
                node,
                call.Value(cause),
                force: call.Value(force)
            );
            var json = JsonViews.Write(reply);
            json["warnings"] = JsonText.Array(reply.Notes, note => note);
            var result =
                reply.Notes.Count == 0
                    ? " and may be switched off; 'pryvd node restore' returns it to service."
                    : "; 'pryvd node restore' returns it to service. Before you switch it off:";
            var warnings = string.Concat(reply.Notes.Select(note => $"\n  ! {Visible.Sanitize(note)}"));
            call.Output.Print(json, $"{Visible.Sanitize(node)} is in maintenance{result}{warnings}");
        });
    }
}
