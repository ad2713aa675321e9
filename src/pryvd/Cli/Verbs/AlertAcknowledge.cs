using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class AlertAcknowledge
{
    public static Verb Create(GlobalOptions globals)
    {
        var names = new Argument<string[]?>("NAME")
        {
            Description = "Instances, components, nodes or alert codes",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var all = new Option<bool>("--all") { Description = "Acknowledge all data losses and all incidents that have ended" };
        var verb = new Verb(
            "acknowledge",
            "Acknowledge a data loss or a past incident, which removes it from the status",
            "pryvd alert acknowledge db/0",
            "pryvd alert acknowledge --all"
        )
        {
            names,
            all,
        };
        verb.Validators.Add(result =>
        {
            if (result.GetValue(all) == (result.GetValue(names) is { Length: > 0 }))
            {
                result.AddError("Give either names or --all.");
            }
        });
        return verb.WithAction(globals, async call =>
        {
            var request = new AcknowledgeAlertsRequest { Names = { call.Optional(names) ?? [] } };
            var reply = await call.Once(options => call.Daemon.Receivers.AcknowledgeAlertsAsync(request, options));
            call.Output.Print(
                new JsonObject { ["acknowledged"] = JsonText.Array(reply.Texts, text => JsonValue.Create(text)) },
                reply.Texts.Count == 0
                    ? ["There is nothing to acknowledge."]
                    : [.. reply.Texts.Select(text => $"Acknowledged: {text}")]
            );
        });
    }
}
