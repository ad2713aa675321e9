using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Compose;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ExecVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var instance = new Argument<string>("INSTANCE")
        {
            HelpName = "SERVICE",
            Description = "A service (shop/db), or a project that has only one. With a count, add the number: wiki/0/db",
        };
        var command = new Argument<string[]?>("COMMAND")
        {
            Description = "The program and its arguments [default: a shell]",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var user = new Option<string?>("--user", "-u")
        {
            Description = "Run as this user [default: the service's user]",
            HelpName = "NAME",
        };
        var pipes = new Option<bool>("--no-terminal", "-T") { Description = "Use pipes instead of allocating a terminal" };
        var unseparated = new Option<bool>(ExecArguments.UnseparatedFlag) { Hidden = true };
        return new Verb(
            "exec",
            "Run a program in a service, from any node. The program runs in the service's container, or with the "
                + "service's user, folder and variables. If the container is stopped, a new one is started with the same "
                + "image and data. The exit code is that of the program",
            "pryvd exec wiki/db psql",
            "pryvd exec wiki/db pg_dump -U wiki wiki > wiki.sql",
            "pryvd exec --namespace staging wiki/db psql",
            "pryvd exec core/0"
        )
        {
            instance,
            command,
            user,
            pipes,
            unseparated,
        }
            .WithUsage("pryvd exec [options] <SERVICE> [--] [<COMMAND>...]")
            .WithAction(globals, async call =>
            {
                var terminal = call.Terminal;
                var request = new ProgramOrder
                {
                    Instance = await ServiceNameResolver.ResolveAsync(call, call.Value(instance)),
                    Command = { call.Optional(command) ?? [] },
                    User = call.Value(user) ?? "",
                };
                if (call.Value(unseparated))
                {
                    await ExecAmbiguity.RefuseAsync(call, request.Instance, request.Command);
                }

                using var streams = new ExecClient(call);
                return await streams.RunAsync(
                    request,
                    terminal is { InIsTerminal: true, OutIsTerminal: true } && !call.Value(pipes)
                );
            });
    }
}
