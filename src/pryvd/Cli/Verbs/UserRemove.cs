using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class UserRemove
{
    public static Verb Create(GlobalOptions globals)
    {
        var names = new Argument<string[]>("USER") { Description = "Names of users", Arity = ArgumentArity.OneOrMore };
        var component = UserArguments.Component();
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "Delete a user's replicas although the user's own instance is down",
        };
        return new Verb(
            "remove",
            "Remove users from the cluster's user list and delete their replicas; the component deletes the data in their own instance",
            "pryvd user remove ana"
        )
        {
            names,
            component,
            acceptLoss,
        }.WithAction(globals, async call =>
        {
            var request = new RemoveUsersRequest
            {
                Component = UserArguments.ComponentOf(call, component),
                Names = { call.Value(names) },
                AcceptLoss = call.Value(acceptLoss),
            };
            var reply = await call.Write(request, options => call.Daemon.Users.RemoveUsersAsync(request, options));
            call.Output.Print(
                JsonViews.Write(reply),
                $"{Visible.Sanitize(Lines.Names(request.Names))} {(request.Names.Count == 1 ? "is" : "are")} removed, "
                    + "and any replicas are deleted. A user's own instance keeps the data, unless it is not running now: it then "
                    + "deletes the data at its next start."
            );
        });
    }
}
