using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class NotifyTest
{
    /// <summary>The delivery timeout is long, because mail servers deliberately delay unknown senders.</summary>
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromSeconds(25);

    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NAME") { Description = "Name of the receiver, as in pryvd.notify.NAME" };
        return new Verb("test", "Send a test message and show the receiver's response", "pryvd notify test ops")
        {
            name,
        }.WithAction(globals, async call =>
        {
            var receiver = call.Value(name);
            var reply = await call.Once(
                options => call.Daemon.Receivers.TestReceiverAsync(new TestReceiverRequest { Name = receiver }, options),
                DeliveryTimeout
            );
            if (!reply.Delivered)
            {
                throw new CliException(
                    ExitCode.Failed,
                    $"The message to {receiver} was not delivered: {Visible.Sanitize(reply.Answer)}",
                    $"the message was sent by the current leader, {reply.Node}. After a leader change, the new leader "
                        + "sends them"
                );
            }

            var json = new JsonObject
            {
                ["delivered"] = reply.Delivered,
                ["answer"] = reply.Answer,
                ["node"] = reply.Node,
            };
            call.Output.Print(json, $"{reply.Node} sent a test message to {receiver}. {Visible.Sanitize(reply.Answer)}");
        });
    }
}
