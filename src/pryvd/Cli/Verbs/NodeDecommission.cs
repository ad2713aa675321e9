using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NodeDecommission
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NODE") { Description = "Name or id of the node" };
        var cause = new Option<string>("--cause") { Description = "Reason, recorded in the history", HelpName = "TEXT" };
        var yes = Flags.Yes();
        var acceptLoss = NodeOperation.AcceptLoss();
        var force = NodeOperation.Force();
        return new Verb(
            "decommission",
            "Remove a node permanently and revoke its certificate",
            "pryvd node decommission n3 --cause 'disk is dying'"
        )
        {
            name,
            cause,
            yes,
            acceptLoss,
            force,
        }.WithAction(globals, async call =>
        {
            var node = call.Value(name);
            var stranded = call.Value(yes) || call.Terminal.CanPrompt ? await StrandedHomes.Find(call, node) : StrandedHomes.None;
            await stranded.OfferToMoveUsersAsync(asks: !call.Value(yes));
            await Question.Confirm(
                call,
                call.Value(yes),
                $"{node} is removed permanently: its certificate is revoked, and it can rejoin only with a new token.{stranded.Warning}"
            );
            var addresses = await DelegatedName.TryReadAsync(call);
            if (
                !call.Value(acceptLoss)
                && !call.Value(force)
                && await StandbyHandover.RunAsync(call, stranded.Node, stranded.Standbys)
            )
            {
                stranded = await StrandedHomes.Find(call, node);
            }

            var reply = await call.Write(
                (id, options) =>
                    call.Daemon.Nodes.DecommissionNodeAsync(
                        new DecommissionNodeRequest
                        {
                            RequestId = id,
                            Node = node,
                            Cause = call.Value(cause) ?? "",
                            AcceptLoss = call.Value(acceptLoss),
                            Force = call.Value(force),
                        },
                        options
                    ),
                NodeOperation.HandoverTimeout
            );
            if (call.Value(yes) && stranded.LastCopies.Length > 0)
            {
                Report.Note(call.Terminal, Visible.Sanitize(stranded.LastCopies));
            }

            call.Output.Print(
                JsonViews.Write(reply),
                $"{Visible.Sanitize(node)} is decommissioned.{Visible.Sanitize(await stranded.RecoveryAdvice())}"
            );
            VarSet.PrintNotes(call, reply.Notes);
            await DelegatedName.NoteChangesAsync(call, addresses, added: []);
        });
    }
}
