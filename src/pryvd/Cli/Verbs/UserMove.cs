using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Printing;

namespace Pryvd.Cli.Verbs;

internal static class UserMove
{
    /// <summary>The job step at which the user has the new home and only the old copy remains to be deleted.</summary>
    private const string AtHome = "keep";

    public static Verb Create(Kit kit)
    {
        var (name, component, cause) = (UserArguments.Name(), UserArguments.Component(), NodeOperation.Cause());
        var to = new Option<string>("--to") { Description = "The instance that gets the data [default: the healthy one with the fewest users]", HelpName = "INSTANCE" };
        var keep = Flags.Duration("--keep", "How long the previous instance keeps its copy [default: 10m]", isOptional: true);
        var frozen = Flags.Duration("--max-frozen", "Maximum time for which the user cannot write; if it is exceeded, the move is rolled back [default: 1m]");
        var mayLeave = NodeOperation.MayLeave();
        var detach = new Option<bool>("--detach") { Description = "Do not wait until the user has moved" };
        return new Verb(
            "move", "Move a user's data to another instance while the user keeps working. Until the user has the new home, a failure or 'job cancel' changes nothing",
            "pryvd user move ana --to core/2", "pryvd user move ana --keep 1h --detach") { name, component, to, keep, frozen, mayLeave, cause, detach }
        .Does(kit, async call =>
        {
            var request = new MoveUserRequest { Name = call.Value(name), Component = call.Value(component) ?? "", To = call.Value(to) ?? "", MayLeave = call.Value(mayLeave), Cause = call.Value(cause) ?? "" };
            if (call.Value(keep) is { } kept)
            {
                request.KeepMs = (long)kept.TotalMilliseconds;
            }

            if (call.Value(frozen) is { } longest)
            {
                request.FrozenMs = (long)longest.TotalMilliseconds;
            }

            var reply = await call.Write(request, options => call.Daemon.Users.MoveUserAsync(request, options));
            return await Follow(call, request, reply, call.Value(detach));
        });
    }

    private static async Task<int> Follow(Call call, MoveUserRequest request, WriteReply reply, bool isDetached)
    {
        var user = Visible.Of(request.Name);
        if (reply.Versions.Count > 0)
        {
            return await JobStart.FollowAsync(call, reply, isDetached, $"moves {user}", until: AtHome);
        }

        var json = Shapes.Write(reply);
        json["job"] = null;
        call.Output.Print(json, $"{user} already lives there.");
        return ExitCode.Done;
    }
}
