using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Receivers;

namespace Pryvd.Cli.Verbs;

internal static class NotifyAdd
{
    public static Verb Create(GlobalOptions globals)
    {
        var address = new Argument<string>("ADDRESS") { Description = ReceiverOptions.AddressDescription };
        var name = new Option<string>("--name")
        {
            Description = "Name of the receiver; one with this name is replaced [default: its type, such as mail or slack]",
            HelpName = "RECEIVER",
        };
        var options = new ReceiverOptions();
        return new Verb(
            "add",
            "Send alerts to a mail address or a webhook",
            "pryvd notify add https://hooks.slack.com/services/T0/B0/secret",
            "pryvd notify add ops@example.com --smtp smtp.example.com:587 --smtp-user pryvd --smtp-password-file password"
        )
        {
            address,
            name,
            options.Server,
            options.User,
            options.PasswordFile,
        }.WithAction(globals, async call =>
        {
            var (type, json) = await options.ReadAsync(call, call.Value(address));
            var receiver = call.Value(name) ?? type;
            var key = ReceiverSetting.Prefix + receiver;
            var existing = await Pages.All(call, new ListVarsRequest { Scope = ScopeText.Default, Prefix = key });
            if (call.Value(name) is null && existing.Vars.Any(variable => variable.Key == key))
            {
                throw new CliException(
                    ExitCode.Conflict,
                    $"There is already a receiver named {receiver}.",
                    $"give the new one another name with --name, or replace it with '--name {receiver}'"
                );
            }

            // The daemon stores the setting of a receiver as a secret.
            var assignment = new VarAssignment { Key = key, Json = json };
            await VarSet.Send(call, new SetVarsRequest { Scope = ScopeText.Default, Vars = { assignment } });
            call.Output.Print(
                new JsonObject { ["name"] = receiver, ["type"] = type },
                Visible.Sanitize($"Alerts are sent to the receiver {receiver}. 'pryvd notify test {receiver}' sends a test.")
            );
        });
    }
}
