using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentResume
{
    public static Verb Create(Kit kit)
    {
        var name = ComponentArguments.Name();
        return new Verb("resume", "Resume the paused update of a component", "pryvd component resume core") { name }
        .Does(kit, call => ComponentChange.Run(call, call.Value(name), "resume", "resumes its update"));
    }
}
