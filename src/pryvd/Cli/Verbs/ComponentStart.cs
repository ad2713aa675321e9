using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentStart
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        name.Description = "A component (shop) or one of its services (shop/web)";
        var shortForm = ComponentArguments.ShortForm();
        return new Verb("start", "Start a component or a service that was stopped", "pryvd component start core")
        {
            name,
            shortForm,
        }.WithAction(globals, async call =>
            await ComponentChange.Run(
                call,
                await ComponentArguments.ResolveAsync(call, name, shortForm),
                "start",
                "is being started"
            )
        );
    }
}
