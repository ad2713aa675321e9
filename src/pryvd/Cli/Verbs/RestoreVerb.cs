using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

/// <summary>The one way back for a project's data, whether that comes from the history, the archive or a backup.</summary>
internal static class RestoreVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var target = new Argument<string?>("TARGET")
        {
            HelpName = "PROJECT",
            Description = "A project (shop), or one of its services (shop/db) [default: the project in this folder]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var at = PastTime.Option("Return to this time, such as '10 minutes ago' or '2026-05-01 12:00'");
        var from = new Option<string?>("--from") { Description = "Return to the copy with this id", HelpName = "COPY" };
        var lost = new Option<bool>("--lost") { Description = "Restore the newest backup of every project whose data is lost" };
        var (cause, detach, yes) = (NodeOperation.Cause(), JobStart.Detach(), Flags.Yes());
        var withoutMoved = RestoreFlow.WithoutMovedUsers();
        var verb = new Verb(
            "restore",
            "Return a project's data to an earlier time. Without options, it lists the choices and asks. The current data is "
                + "kept for a day",
            "pryvd restore",
            "pryvd restore --at '10 minutes ago'",
            "pryvd restore shop --from 3f9c02ab",
            "pryvd restore --lost"
        )
        {
            target,
            at,
            from,
            lost,
            withoutMoved,
            cause,
            detach,
            yes,
        };
        return verb.WithAction(globals, async call =>
        {
            var (typed, time, copy) = (call.Optional(target), call.Value(at), call.Value(from));
            var options = new DataRestore.Options(
                call.Value(yes),
                MachineOff: false,
                call.Value(cause) ?? "",
                call.Value(detach),
                call.Value(withoutMoved)
            );
            if (time is not null && copy is not null)
            {
                throw CliException.Usage("--at and --from cannot be combined.", "omit one of the two options");
            }

            if (call.Value(lost))
            {
                return (typed ?? time ?? copy) is null
                    ? await RunAsync(
                        call,
                        new RestoreDataRequest
                        {
                            Lost = true,
                            OnlyBackups = true,
                            AcceptWarnings = true,
                        },
                        options
                    )
                    : throw CliException.Usage("--lost takes no project, time or copy.", "omit --lost to restore one project");
            }

            var choice = new RestoreChoice(time is null ? null : RestoreMenu.ParseTime(call, time), copy);
            return await RestoreAsync(call, typed, choice, options);
        });
    }

    private static async Task<int> RestoreAsync(Call call, string? typed, RestoreChoice choice, DataRestore.Options options)
    {
        // The id of a copy says whose data it is, so it works in any folder.
        if (typed is null && choice.Copy is not null)
        {
            return await DataRestore.RunAsync(call, choice.Copy, options, owner => ProjectTerms.UseAsync(call, owner));
        }

        var name = await ProjectTerms.ResolveAsync(call, typed);
        if (typed is null)
        {
            await ProjectTerms.RequireSameAsync(call);
        }

        await ProjectTerms.UseAsync(call, name);
        if (choice.AtMs is null)
        {
            var points = await RestoreMenu.ReadAsync(call, name);
            if (choice.Copy is not null)
            {
                points.Require(choice.Copy);
            }
            else
            {
                choice = await points.AskAsync();
            }
        }

        return choice.AtMs is { } atMs
            ? await RunAsync(call, new RestoreDataRequest { Target = name, AtMs = atMs }, options)
            : await DataRestore.RunAsync(call, choice.Copy!, options);
    }

    private static Task<int> RunAsync(Call call, RestoreDataRequest request, DataRestore.Options options)
    {
        request.Cause = options.Cause;
        return new RestoreFlow(call, request).RunAsync(options.Yes, options.Detach, options.WithoutMovedUsers);
    }
}
