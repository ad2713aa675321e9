using System.CommandLine;
using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Verbs;

internal static class UserMove
{
    /// <summary>
    /// The name of the job step at which a moved user's data is on the new instance. The CLI stops waiting here, because the rest
    /// of the job only deletes the old data.
    /// </summary>
    private const string MovedStep = "keep";

    public static Verb Create(GlobalOptions globals)
    {
        var (component, cause) = (UserArguments.Component(), NodeOperation.Cause());
        var name = new Argument<string?>("USER")
        {
            Description = UserArguments.Name().Description,
            Arity = ArgumentArity.ZeroOrOne,
        };
        var from = new Option<string>("--from")
        {
            Description = "Move all users of this instance, one at a time, and keep no old copies",
            HelpName = "INSTANCE",
        };
        var to = new Option<string>("--to")
        {
            Description = "The target instance [default: the healthy instance with the fewest users]",
            HelpName = "INSTANCE",
        };
        var keep = Flags.Duration(
            "--keep",
            "How long the previous instance retains the user's data [default: 10m]",
            isOptional: true
        );
        var frozen = Flags.Duration(
            "--max-frozen",
            "How long the user's writes may be blocked. If the limit is exceeded, the move is rolled back [default: 1m]"
        );
        var mayLeave = NodeOperation.MayLeave();
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "If the user's instance is down, let a replica take over; the writes that it lacks are lost",
        };
        var machineOff = new Option<bool>("--machine-off")
        {
            Description = "With --accept-loss: confirm that the machine of the user's instance is switched off",
        };
        var detach = new Option<bool>("--detach") { Description = "Do not wait until the user has moved" };
        return new Verb(
            "move",
            "Move a user's data to another instance while the user keeps working. If the move fails or is cancelled "
                + "before the user is assigned to the new instance, nothing changes",
            "pryvd user move ana --to core/2",
            "pryvd user move ana --keep 1h --detach",
            "pryvd user move --from core/2",
            "pryvd user move --from core/2 --accept-loss --machine-off"
        )
        {
            name,
            from,
            component,
            to,
            keep,
            frozen,
            mayLeave,
            acceptLoss,
            machineOff,
            cause,
            detach,
        }.WithAction(globals, async call =>
        {
            if (call.Optional(name) is null == call.Value(from) is null)
            {
                throw CliException.Usage("Give either a user's name or --from.");
            }

            if (call.Value(machineOff) && !call.Value(acceptLoss))
            {
                throw CliException.Usage("--machine-off applies only to a takeover.", "add --accept-loss");
            }

            var request = new MoveUserRequest
            {
                Name = call.Optional(name) ?? "",
                Component = call.Value(from) is null ? UserArguments.ComponentOf(call, component) : "",
                To = call.Value(to) ?? "",
                MayLeave = call.Value(mayLeave),
                AcceptLoss = call.Value(acceptLoss),
                MachineOff = call.Value(machineOff),
                Cause = call.Value(cause) ?? "",
            };
            if (call.Value(keep) is { } retention)
            {
                request.KeepMs = (long)retention.TotalMilliseconds;
            }

            if (call.Value(frozen) is { } maxFrozen)
            {
                request.FrozenMs = (long)maxFrozen.TotalMilliseconds;
            }

            if (call.Value(from) is { } source)
            {
                return call.Value(detach) || request.HasKeepMs
                    ? throw CliException.Usage("--from cannot be combined with --detach or --keep.")
                    : await MoveAllAsync(call, source, request);
            }

            WriteReply reply;
            try
            {
                reply = await call.Write(request, options => call.Daemon.Users.MoveUserAsync(request, options));
            }
            catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
            {
                if (await TryMoveStrandedAsync(call, request))
                {
                    return ExitCode.Done;
                }

                throw;
            }

            return await Follow(call, request, reply, call.Value(detach));
        });
    }

    private static async Task<int> MoveAllAsync(Call call, string source, MoveUserRequest settings)
    {
        if (!InstanceId.TryParse(source, out var parsed))
        {
            throw CliException.Usage($"'{source}' is not an instance, such as core/2.");
        }

        if (settings.AcceptLoss)
        {
            return await TakeOverAllAsync(
                call,
                new MoveUserRequest(settings) { Component = parsed.Component, FromOrdinal = parsed.Ordinal }
            );
        }

        var (evacuation, instance, moved) = (new UserEvacuation(call, parsed.Component), $"{parsed.First}", 0L);
        if ((await evacuation.FindAsync(0)).Exists(item => item.Instance == instance))
        {
            await evacuation.WithInstanceAsync(instance, async count =>
                moved = await evacuation.MoveAllAsync(instance, count, settings)
            );
        }
        else if (parsed.Ordinal >= await evacuation.CountAsync())
        {
            throw new CliException(ExitCode.NotFound, $"There is no instance {instance}, and no user belongs to it.");
        }

        call.Output.Print(new JsonObject { ["moved"] = moved }, $"{instance} has no users now; {moved} moved.");
        return ExitCode.Done;
    }

    private static async Task<int> TakeOverAllAsync(Call call, MoveUserRequest request)
    {
        var reply = await call.Write(request, options => call.Daemon.Users.MoveUserAsync(request, options));
        VarSet.PrintNotes(call, reply.Notes);
        foreach (var job in reply.Versions)
        {
            await new JobFollow(call, job, isQuiet: true).RunToEnd();
        }

        var json = JsonViews.Write(reply);
        json["jobs"] = JsonText.Array(reply.Versions, job => JsonValue.Create(job));
        call.Output.Print(json, "The replicas have taken over. 'pryvd user replicate' gives their users new ones.");
        return ExitCode.Done;
    }

    /// <summary>Returns false unless the user exists, and the user's instance has been removed.</summary>
    private static async Task<bool> TryMoveStrandedAsync(Call call, MoveUserRequest request)
    {
        var query = new GetUserRequest { Name = request.Name, Component = request.Component };
        var homes = (await call.Read(options => call.Daemon.Users.GetUserAsync(query, options))).Homes;
        if (homes is not [{ Node: "", User: { } user }])
        {
            return false;
        }

        var evacuation = new UserEvacuation(call, user.Component);
        request.RequestId = "";
        await evacuation.WithInstanceAsync(user.Instance, count => evacuation.MoveAsync(request, user.Instance, count));
        call.Output.Print(new JsonObject { ["moved"] = 1 }, $"{Visible.Sanitize(user.Name)} has left {user.Instance}.");
        return true;
    }

    private static async Task<int> Follow(Call call, MoveUserRequest request, WriteReply reply, bool isDetached)
    {
        var user = Visible.Sanitize(request.Name);
        VarSet.PrintNotes(call, reply.Notes);
        if (reply.Versions.Count > 0)
        {
            return await JobStart.FollowAsync(call, reply, isDetached, $"moves {user}", until: MovedStep);
        }

        var json = JsonViews.Write(reply);
        json["job"] = null;
        call.Output.Print(json, $"{user} is already in that instance.");
        return ExitCode.Done;
    }
}
