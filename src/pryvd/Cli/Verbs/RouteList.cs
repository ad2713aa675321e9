using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

internal static class RouteList
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb(
            "list",
            "List host names and the healthy instances that serve them, from this node's local state",
            "pryvd route list"
        ).WithAction(globals, async call =>
        {
            var reply = await call.Read(options => call.Daemon.Routes.ListRoutesAsync(new ListRoutesRequest(), options));
            var table = new TextTable("HOST", "INSTANCE", "ADDRESS", "NODE");
            foreach (var route in reply.Routes.Select(listed => listed.WithRules ?? listed))
            {
                if (route.Redirect.Length > 0)
                {
                    table.Row(route.Host, "redirects to", route.Redirect, "");
                }

                // If the host name has only routes for specific paths, print no row for the bare host name, because that row
                // would have no targets.
                IEnumerable<RoutePath> hostOnly =
                    route.Redirect.Length == 0 && (route.Targets.Count > 0 || route.Paths.Count == 0)
                        ? [new RoutePath { Targets = { route.Targets } }]
                        : [];
                foreach (var path in hostOnly.Concat(route.Paths))
                {
                    path.Targets.ToList()
                        .ForEach(target =>
                            table.Row(
                                route.Host + path.Path,
                                target.Instance,
                                new HostAndPort(target.Address, target.Port).ToString(),
                                target.Node
                            )
                        );
                    if (path.Targets.Count == 0)
                    {
                        table.Row(route.Host + path.Path, "none is healthy", "", "");
                    }
                }
            }

            call.Output.Print(ComponentJson.Routes(reply), table, "there are no routes; components declare them under 'routes'.");
        });
}
