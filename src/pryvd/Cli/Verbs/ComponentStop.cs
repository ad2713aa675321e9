using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Verbs;

internal static class ComponentStop
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        name.Description = "A component (shop) or one of its services (shop/web)";
        var shortForm = ComponentArguments.ShortForm();
        var detach = new Option<bool>("--detach")
        {
            Description = "Do not wait until all instances have exited [default: wait 5m, or --timeout]",
        };
        var yes = Flags.Yes();
        return new Verb(
            "stop",
            "Stop all instances of a component, or one service; their data is retained",
            "pryvd component stop core",
            "pryvd component stop core --yes"
        )
        {
            name,
            detach,
            shortForm,
            yes,
        }.WithAction(globals, async call =>
        {
            var component = await ComponentArguments.ResolveAsync(call, name, shortForm);
            if (
                component.Split('/') is [var project, var service]
                && !Model.Components.InstanceId.TryParse(component, out _)
                && !call.Value(detach)
            )
            {
                var stopped = await ComponentChange.Send(call, component, "stop");
                await new ProjectServices(call, project).WaitStoppedAsync([service]);
                call.Output.Print(
                    JsonViews.Write(stopped),
                    $"{component} is stopped, with any schedule; 'pryvd start {component}' starts it."
                );
                return;
            }

            var running = component.Contains('/', StringComparison.Ordinal)
                ? 0
                : (await ComponentChange.Get(call, component)).Instances.Count(instance => instance.Wanted);
            if (running > 0)
            {
                await ComponentChange.Announce(call, call.Value(yes), Announcement(component, running));
            }

            if (call.Value(detach) || component.Contains('/', StringComparison.Ordinal))
            {
                await ComponentChange.Run(call, component, "stop", "is being stopped");
                return;
            }

            var reply = await ComponentChange.Send(call, component, "stop");
            await new EndWait(call, component).Stopped();
            call.Output.Print(JsonViews.Write(reply), $"{component} is stopped; '{Suggestion.Start.For(component)}' starts it.");
        });
    }

    private static string Announcement(string component, int running)
    {
        var effect = running == 1 ? $"The only instance of {component} stops" : $"All {running} instances of {component} stop";
        return $"{effect}. The component is unavailable until '{Suggestion.Start.For(component)}'.";
    }
}
