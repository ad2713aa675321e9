using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class UserReplicate
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = UserArguments.Name();
        var to = new Option<string>("--to")
        {
            Description = "The instance that stores the read-only copy",
            HelpName = "INSTANCE",
            Required = true,
        };
        var part = new Option<string>("--part")
        {
            Description = "The subset of the user's data to replicate, by a name that the hook user_parts lists [default: all]",
            HelpName = "PART",
        };
        var end = new Option<bool>("--end") { Description = "Delete the read-only copy" };
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "With --end: delete the copy although the user's own instance is down",
        };
        return new Verb(
            "replicate",
            "Keep a read-only copy of a user's data in another instance; it is updated within seconds",
            "pryvd user replicate ana --to core/3",
            "pryvd user replicate ana --to core/3 --part events",
            "pryvd user replicate ana --to core/3 --end"
        )
        {
            name,
            to,
            part,
            end,
            acceptLoss,
        }.WithAction(globals, async call =>
        {
            var request = new ReplicateUserRequest
            {
                Name = call.Value(name),
                To = call.Value(to)!,
                Part = call.Value(part) ?? "",
                Ends = call.Value(end),
                AcceptLoss = call.Value(acceptLoss),
            };
            var reply = await call.Write(request, options => call.Daemon.Users.ReplicateUserAsync(request, options));
            var user = Visible.Sanitize(request.Name);
            call.Output.Print(
                JsonViews.Write(reply),
                request.Ends
                    ? $"the copy of {user}'s data in {request.To} is being deleted."
                    : $"{request.To} stores a copy of {user}'s data; 'pryvd user show {user}' lists all copies."
            );
        });
    }
}
