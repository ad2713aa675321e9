using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentPromote
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        return new Verb(
            "promote",
            "Continue an update past a waiting canary, without waiting for each instance to stay healthy",
            "pryvd component promote core"
        )
        {
            name,
        }.WithAction(globals, async call =>
        {
            var before = await ComponentChange.Get(call, call.Value(name));
            await ComponentChange.Run(
                call,
                call.Value(name),
                "promote",
                before is { Update.State: "paused", Name: var paused }
                    ? $"is promoted, but paused: it continues after 'pryvd component resume {paused}'"
                    : "continues with its new version"
            );
        });
    }
}
