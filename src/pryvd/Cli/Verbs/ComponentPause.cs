using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentPause
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        return new Verb(
            "pause",
            "Pause the update of a component: no further instance gets a new version until 'resume'",
            "pryvd component pause core"
        )
        {
            name,
        }.WithAction(globals, call =>
            ComponentChange.Run(call, call.Value(name), "pause", "is paused; its instances keep running")
        );
    }
}
