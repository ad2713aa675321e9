using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Verbs;

internal static class ComponentPromote
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = ComponentArguments.Name();
        return new Verb(
            "promote",
            "Approve the trial (canary) instances of an update, and update the other instances without waiting for "
                + "each to stay healthy",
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
                    ? $"is promoted, but paused: the update continues after '{Suggestion.Resume.For(paused)}'"
                    : "continues with its new version"
            );
        });
    }
}
