using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentRestore
{
    public static Verb Create(GlobalOptions globals)
    {
        var target = ComponentArguments.Target();
        var at = PastTime.Option("The time to return to, such as '10 minutes ago' or '2026-05-01 12:00'");
        at.Required = true;
        var (cause, detach, yes) = (NodeOperation.Cause(), JobStart.Detach(), Flags.Yes());
        var withoutMoved = RestoreFlow.WithoutMovedUsers();
        var verb = new Verb(
            "restore",
            "Restore the data of an earlier time from the history or a backup. The current data is kept for a day",
            "pryvd component restore shop --at '10 minutes ago'",
            "pryvd component restore shop/db --at '10 minutes ago'",
            "pryvd component restore core/1 --at '2026-05-01 12:00'"
        )
        {
            target,
            at,
            withoutMoved,
            cause,
            detach,
            yes,
        };
        return verb.WithAction(globals, call =>
        {
            var time = PastTime.Parse(call.Value(at)!, call.Terminal.Clock.GetUtcNow(), call.Terminal.Zone);
            var request = new RestoreDataRequest
            {
                Target = call.Value(target),
                AtMs = time.ToUnixTimeMilliseconds(),
                Cause = call.Value(cause) ?? "",
            };
            return new RestoreFlow(call, request).RunAsync(call.Value(yes), call.Value(detach), call.Value(withoutMoved));
        });
    }
}
