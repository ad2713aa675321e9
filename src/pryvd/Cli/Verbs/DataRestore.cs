using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class DataRestore
{
    public static Verb Create(GlobalOptions globals)
    {
        var copy = new Argument<string>("COPY") { Description = "The id that 'pryvd data list' shows" };
        var machineOff = new Option<bool>("--machine-off")
        {
            Description =
                "Confirm that the project's machine is switched off. Needed to restore the standby while the "
                + "project's node is unresponsive",
        };
        var (cause, detach, yes) = (NodeOperation.Cause(), JobStart.Detach(), Flags.Yes());
        var withoutMoved = RestoreFlow.WithoutMovedUsers();
        var verb = new Verb(
            "restore",
            "Replace the data of an instance with a copy. Its current data is kept for a day",
            "pryvd data restore 3f9c02ab"
        )
        {
            copy,
            machineOff,
            withoutMoved,
            cause,
            detach,
            yes,
        };
        return verb.WithAction(globals, async call =>
        {
            var id = call.Value(copy);
            var options = new Options(
                call.Value(yes),
                call.Value(machineOff),
                call.Value(cause) ?? "",
                call.Value(detach),
                call.Value(withoutMoved)
            );
            return await RunAsync(call, id, options);
        });
    }

    /// <param name="onOwner">Gets the instance that the copy belongs to, before anything is printed.</param>
    public static async Task<int> RunAsync(Call call, string id, Options options, Func<string, Task>? onOwner = null)
    {
        var listing = new CopyListing(call);
        var reply = await listing.OnNodesAsync("", measure: !options.Yes);
        if (reply.Copies.FirstOrDefault(item => item.Id == id) is { } onNode)
        {
            await (onOwner?.Invoke(onNode.Instance) ?? Task.CompletedTask);
            return await RestoreFromNodeAsync(call, onNode, listing.Describe(onNode), options);
        }

        var backup = listing.RequireBackup(reply, await listing.BackupsAsync(reply), id);
        await (onOwner?.Invoke(backup.Subject) ?? Task.CompletedTask);
        var request = new RestoreDataRequest
        {
            Target = backup.Subject,
            Copy = backup.Id,
            OnlyBackups = true,
            AcceptWarnings = true,
            Cause = options.Cause,
        };
        return await new RestoreFlow(call, request).RunAsync(options.Yes, options.Detach, options.WithoutMovedUsers);
    }

    private static async Task<int> RestoreFromNodeAsync(Call call, CopyInfo copy, string description, Options options)
    {
        if (copy.Instance.Length == 0 || !copy.Complete)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Copy {copy.Id} cannot be restored: it is incomplete, or belongs to no project."
            );
        }

        var fence = copy.CanFailOver ? " The project's previous machine must be off, or both machines may accept writes." : "";
        await Question.Confirm(call, options.Yes, Warning(call.NameOf(copy.Instance), description) + fence);
        if (copy.CanFailOver)
        {
            var failover = new MoveInstanceRequest
            {
                Instance = copy.Instance,
                FromStandby = true,
                MachineOff = options.MachineOff || !options.Yes,
                IgnoreLease = options.MachineOff,
                Cause = options.Cause,
            };
            var started = await call.Write(failover, callOptions => call.Daemon.Jobs.MoveInstanceAsync(failover, callOptions));
            return await JobStart.FollowAsync(
                call,
                started,
                options.Detach,
                $"starts a failover of {call.NameOf(copy.Instance)} to its standby"
            );
        }

        // A restore job needs the metadata file that identifies a folder as an instance's data. If that file is missing, skip the
        // job and use the folder directly as the instance's data folder.
        if (!copy.HasMarker && copy.Tree.Length == 0)
        {
            var adoption = new DecideDataRequest
            {
                Instance = copy.Instance,
                Adopt = $"homes/{copy.Folder}",
                Node = copy.Node,
            };
            var adopted = await ComponentForgetData.Decide(call, adoption);
            call.Output.Print(
                ComponentForgetData.ToJson(copy.Instance, adopted),
                Visible.Sanitize($"{call.NameOf(copy.Instance)} now uses {description}.")
            );
            return ExitCode.Done;
        }

        var request = new RestoreCopyRequest
        {
            Id = copy.Id,
            Cause = options.Cause,
            WithoutMovedUsers = options.WithoutMovedUsers,
        };
        var reply = await call.Write(request, callOptions => call.Daemon.Data.RestoreCopyAsync(request, callOptions));
        return await JobStart.FollowAsync(call, reply, options.Detach, $"restores {call.NameOf(copy.Instance)}");
    }

    private static string Warning(string instance, string description) =>
        $"The data of {instance} will be replaced with {description}. Data written after that copy will be missing.";

    public sealed record Options(bool Yes, bool MachineOff, string Cause, bool Detach, bool WithoutMovedUsers);
}
