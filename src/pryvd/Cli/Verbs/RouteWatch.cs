using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class RouteWatch
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb(
            "watch",
            "Print the whole table of routes, now and after each change, until Ctrl-C (exit 130)",
            "pryvd route watch -o json"
        ).WithAction(globals, call =>
            new Watch(call).FollowState(
                (_, options) => call.Daemon.Routes.WatchRoutes(new WatchRoutesRequest(), options),
                "",
                (ListRoutesReply _) => "",
                reply => call.Output.Item(ComponentJson.Routes(reply), Line(reply))
            )
        );

    private static string Line(ListRoutesReply reply) =>
        $"index {reply.AppliedIndex}:"
        + string.Concat(
            reply.Routes.SelectMany(route =>
                route.Paths.Select(path => Line(route.Host + path.Path, path.Targets)).Prepend(Line(route.Host, route.Targets))
            )
        );

    private static string Line(string name, IReadOnlyCollection<RouteTarget> targets)
    {
        var addresses =
            targets.Count == 0
                ? "none"
                : string.Join(",", targets.Select(target => $"{target.Instance}@{new HostAndPort(target.Address, target.Port)}"));
        return $"  {name} -> {addresses}";
    }
}
