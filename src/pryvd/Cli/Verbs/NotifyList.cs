using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NotifyList
{
    public static Verb Create(GlobalOptions globals) =>
        new Verb(
            "list",
            "List the receivers of alerts; 'pryvd var set pryvd.notify.NAME=...' adds one",
            "pryvd notify list"
        ).WithAction(globals, async call =>
        {
            var reply = await call.Read(options => call.Daemon.Receivers.ListReceiversAsync(new ListReceiversRequest(), options));
            var table = new TextTable("NAME", "TYPE", "TO", "FILTER", "LAST MESSAGE", "PROBLEM");
            foreach (var receiver in reply.Receivers)
            {
                table.Row(
                    receiver.Name,
                    receiver.Form,
                    receiver.To,
                    FilterText(receiver),
                    receiver.SentMs > 0 ? call.Output.Time(receiver.SentMs) : "",
                    receiver.Problem
                );
            }

            call.Output.Print(
                new JsonObject { ["receivers"] = JsonText.Array(reply.Receivers, ToJson) },
                table,
                """no receivers are configured: pryvd var set 'pryvd.notify.ops={"mail": "ops@example.com", "server": "smtp.example.com"}'"""
            );
        });

    private static string FilterText(Receiver receiver) =>
        string.Join(' ', receiver.Components.Concat(receiver.Groups).Concat(receiver.Kinds));

    private static JsonObject ToJson(Receiver receiver) =>
        new()
        {
            ["name"] = receiver.Name,
            ["form"] = receiver.Form,
            ["to"] = receiver.To,
            ["components"] = JsonText.Array(receiver.Components, name => JsonValue.Create(name)),
            ["groups"] = JsonText.Array(receiver.Groups, name => JsonValue.Create(name)),
            ["kinds"] = JsonText.Array(receiver.Kinds, name => JsonValue.Create(name)),
            ["open"] = receiver.Open,
            ["last_message"] = receiver.SentMs > 0 ? Times.Rfc3339(receiver.SentMs) : null,
            ["problem"] = JsonText.OrNull(receiver.Problem),
        };
}
