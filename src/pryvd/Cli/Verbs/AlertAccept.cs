using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Alerts;

namespace Pryvd.Cli.Verbs;

internal static class AlertAccept
{
    public static Verb Create(GlobalOptions globals)
    {
        var codes = new Argument<string[]>("CODE")
        {
            Description = $"Some of {string.Join(", ", AcceptedAlerts.Codes)}",
            Arity = ArgumentArity.OneOrMore,
        };
        var undo = new Option<bool>("--undo") { Description = "Raise these alerts again" };
        return new Verb(
            "accept",
            "Accept that the cluster lacks a protection, which ends its alert permanently",
            "pryvd alert accept no_host_failover",
            "pryvd alert accept no_backups --undo"
        )
        {
            codes,
            undo,
        }.WithAction(globals, async call =>
        {
            var named = call.Value(codes);
            if (named.Except(AcceptedAlerts.Codes).FirstOrDefault() is { } other)
            {
                throw CliException.Usage(
                    $"'{Visible.Sanitize(other)}' cannot be accepted. Only these alerts can: {string.Join(", ", AcceptedAlerts.Codes)}.",
                    "'pryvd notify silence' stops the notifications of other alerts for a while"
                );
            }

            var reply = await Pages.All(call, new ListVarsRequest { Scope = ScopeText.Default, Prefix = AcceptedAlerts.Key });
            var current = reply.Vars.FirstOrDefault(variable => variable.Key == AcceptedAlerts.Key);
            var before = current is null ? [] : AcceptedAlerts.Parse(current.Json);
            var accepted = (call.Value(undo) ? before.Except(named) : before.Union(named)).ToList();
            var assignment = new VarAssignment
            {
                Key = AcceptedAlerts.Key,
                Json = JsonValue.Create(string.Join(' ', accepted)).ToJsonString(),
                IfVersion = current?.Version ?? 0,
            };
            await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { assignment } });
            call.Output.Print(
                new JsonObject { ["accepted"] = JsonText.Array(accepted, code => JsonValue.Create(code)) },
                accepted.Count == 0 ? "No alert is accepted." : $"These alerts are not raised: {string.Join(", ", accepted)}."
            );
        });
    }
}
