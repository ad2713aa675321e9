using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Compose;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Verbs;

internal static class LogsVerb
{
    private const int DefaultTail = 100;
    private const string TargetHelp = "A project (shop), one of its services (shop/db), or one of several by its number (core/0)";

    public static Verb Create(GlobalOptions globals)
    {
        var target = new Argument<string?>("INSTANCE")
        {
            HelpName = "PROJECT",
            Description = TargetHelp,
            Arity = ArgumentArity.ZeroOrOne,
        };
        var part = new Option<string?>("--part") { Description = "Only this service", HelpName = "SERVICE" };
        var follow = new Option<bool>("--follow", "-f") { Description = "Keep printing new output until Ctrl-C (exit 130)" };
        var tail = new Option<int?>("--tail", "-n")
        {
            Description = "Start with the last N lines of each service; 0 for all retained lines [default: 100]",
            HelpName = "N",
        };
        var since = Since.Option(
            "Only output since this time, or since the event at this position; shows all matching lines unless --tail is given"
        );
        var times = new Option<bool>("--timestamps", "-t") { Description = "Begin each line with its time" };
        var search = new LogSearchFlags();
        return new Verb(
            "logs",
            "Print the output of a project or a service, from any node",
            "pryvd logs core/0",
            "pryvd logs core/0 -f -n 20",
            "pryvd logs core -f -t",
            "pryvd logs core --since 10m",
            "pryvd logs wiki/db --since '2026-12-21 14:00' --until 15:00",
            "pryvd logs --search core --grep timeout --since 2h",
            "pryvd logs --search --category audit --since 7d"
        )
        {
            target,
            part,
            follow,
            tail,
            since,
            times,
            search.Search,
            search.Until,
            search.Category,
            search.Node,
            search.Grep,
        }.WithAction(globals, async call =>
        {
            var isSearch = search.IsRequested(call, call.Value(follow));
            var named = call.Optional(target)
                ?? (
                    isSearch
                        ? ""
                        : (await ServiceNameResolver.FindAsync(call))?.Name
                            ?? throw CliException.Usage($"'pryvd logs' needs INSTANCE: {TargetHelp}.")
                );
            named = await ServiceNameResolver.ResolveAsync(call, named);
            if (call.Value(part) is { Length: > 0 } name)
            {
                named =
                    named.Length > 0 ? $"{named}/{name}" : throw CliException.Usage("--part needs the name of its component.");
            }

            var maxLines = call.Value(tail)
                ?? (call.Value(since) is null && (isSearch || call.Value(search.Until) is null) ? DefaultTail : 0);
            var age = await Since.AgeAsync(call, call.Value(since));
            if (isSearch)
            {
                await new LogSearchPrinter(call).RunAsync(search.Request(call, named, maxLines, age));
                return;
            }

            var until = Since.TimeMs(call, call.Value(search.Until));
            if (until is not null && call.Value(follow))
            {
                throw CliException.Usage("--until and -f cannot be combined.", "omit one of the two options");
            }

            // A name such as wiki/db selects the service (part) db in all instances of the component wiki.
            var selection =
                named.Split('/') is [var component, var one] && !InstanceId.TryParse(named, out _)
                    ? (Component: component, Part: one)
                    : (Component: named, Part: "");
            var request = new ReadLogsRequest
            {
                Instance = selection.Component,
                Tail = maxLines,
                Follow = call.Value(follow),
                CompleteSinceMs = age is { } span ? (call.Terminal.Clock.GetUtcNow() - span).ToUnixTimeMilliseconds() : 0,
            };
            var output = new InstanceOutput(call, request, call.Value(times), age)
            {
                Part = selection.Part,
                UntilMs = until ?? long.MaxValue,
                HasDefaultTail = call.Value(tail) is null,
            };
            await (request.Instance.Contains('/', StringComparison.Ordinal) ? output.PrintInstance() : output.PrintComponent());
        });
    }
}
