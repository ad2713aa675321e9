using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NotifySilence
{
    private static readonly TimeSpan DefaultDuration = TimeSpan.FromHours(1);

    public static Verb Create(GlobalOptions globals)
    {
        var names = new Argument<string[]?>("NAME")
        {
            Description = "Components, nodes or kinds of alerts [default: everything]",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var time = Flags.Duration("--for", "How long [default: 1h]");
        var end = new Option<bool>("--end") { Description = "End the silence and send alerts again" };
        var verb = new Verb(
            "silence",
            "Silence alerts for a while, for example during maintenance; alerts that are still active are sent when "
                + "the silence ends",
            "pryvd notify silence web --for 30m",
            "pryvd notify silence",
            "pryvd notify silence --end"
        )
        {
            names,
            time,
            end,
        };
        verb.Validators.Add(result =>
        {
            if (result.GetValue(end) && result.GetResult(time) is not null)
            {
                result.AddError("--end and --for cannot be combined.");
            }
        });
        return verb.WithAction(globals, async call =>
        {
            var request = new SetSilenceRequest
            {
                Names = { call.Optional(names) ?? [] },
                ForMs = call.Value(end) ? 0 : (long)(call.Value(time) ?? DefaultDuration).TotalMilliseconds,
            };
            var reply = await call.Once(options => call.Daemon.Receivers.SetSilenceAsync(request, options));
            var what = request.Names.Count == 0 ? "everything" : Lines.Names(request.Names);
            var json = new JsonObject
            {
                ["names"] = JsonText.Array(request.Names, name => JsonValue.Create(name)),
                ["until"] = Times.Rfc3339(reply.UntilMs),
            };
            if (reply.UntilMs == 0)
            {
                call.Output.Print(json, $"Alerts for {what} are sent again.");
            }
            else if (request.ForMs == 0)
            {
                call.Output.Print(
                    json,
                    $"All alerts are silenced until {call.Output.Time(reply.UntilMs)}, including those for {what}. To "
                        + "end that silence, use --end without a name."
                );
            }
            else
            {
                call.Output.Print(
                    json,
                    $"Alerts for {what} are silenced until {call.Output.Time(reply.UntilMs)}; --end ends the silence earlier."
                );
            }
        });
    }
}
