using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentStart
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        return new Verb("start", "Start a component that was stopped", "pryvd component start core") { name }.WithAction(
            globals,
            call => ComponentChange.Run(call, call.Value(name), "start", "is being started")
        );
    }
}
