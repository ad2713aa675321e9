using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentPromote
{
    public static Verb Create(Kit kit)
    {
        var name = ComponentArguments.Name();
        return new Verb(
            "promote", "Continue an update past a waiting canary, without waiting for each instance to stay healthy", "pryvd component promote core") { name }
        .Does(kit, async call =>
        {
            var before = await ComponentChange.Look(call, call.Value(name));
            await ComponentChange.Run(call, call.Value(name), "promote", before is { Update.State: "paused", Name: var held }
                ? $"is promoted, but paused: it continues after 'pryvd component resume {held}'"
                : "continues with its new version");
        });
    }
}
