using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentResume
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        var force = ComponentChange.Force();
        return new Verb(
            "resume",
            "Resume the paused update of a component",
            "pryvd component resume core",
            "pryvd component resume core --force"
        )
        {
            name,
            force,
        }.WithAction(globals, call =>
            ComponentChange.Run(call, call.Value(name), "resume", "resumes its update", force: call.Value(force))
        );
    }
}
