using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class LeaveVerb
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(2);

    public static Verb Create(GlobalOptions globals)
    {
        var force = new Option<bool>("--force")
        {
            Description =
                "Leave without contacting the cluster, if the cluster no longer exists or has already removed this node",
        };
        var purge = new Option<bool>("--purge")
        {
            Description =
                "Delete the cluster's log and state instead of moving them aside; instance data in homes/ is kept either way",
        };
        var yes = Flags.Yes();
        return new Verb(
            "leave",
            "Remove this node from its cluster",
            "pryvd leave",
            "pryvd leave --purge --yes",
            "pryvd leave --force --yes"
        )
        {
            force,
            purge,
            yes,
        }.WithAction(globals, async call =>
        {
            var request = new LeaveRequest { Force = call.Value(force), Purge = call.Value(purge) };
            var stranded =
                call.Terminal.CanPrompt || (call.Value(yes) && !request.Force)
                    ? await StrandedHomes.Find(call, node: null)
                    : StrandedHomes.None;
            if (!request.Force)
            {
                await stranded.OfferToMoveUsersAsync(asks: !call.Value(yes));
            }

            await Question.Confirm(call, call.Value(yes), ConfirmationText(request) + stranded.Warning);
            if (!request.Force)
            {
                await StandbyHandover.RunAsync(call, stranded.Node, stranded.Standbys);
            }

            using var stream = call.Daemon.Cluster.Leave(request, call.StreamOptions(call.Timeout ?? DefaultTimeout));
            await ProgressLines.Show(call, stream, "the leave", "check 'pryvd status' and run the command again");
        });
    }

    private static string ConfirmationText(LeaveRequest request) =>
        "This node leaves its cluster and discards its node id and certificate; it needs a new token to rejoin. Its instances are stopped."
        + (
            request.Purge
                ? " Its log and its state are deleted; the data of instances is kept."
                : " Its log and its state are moved aside."
        )
        + (
            request.Force
                ? " The cluster is not contacted and may still count this node as a member. If no other voter remains, "
                    + "only the recovery key can unlock the cluster's secrets afterwards."
                : ""
        );
}
