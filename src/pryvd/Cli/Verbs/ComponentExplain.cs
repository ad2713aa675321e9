using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentExplain
{
    public static Verb Create(GlobalOptions globals)
    {
        var instance = ComponentArguments.Instance();
        var stale = Flags.Stale();
        return new Verb(
            "explain",
            "Explain why an instance runs on its node, or what it is waiting for",
            "pryvd component explain core/0"
        )
        {
            instance,
            stale,
        }.WithAction(globals, async call =>
        {
            var name = await TargetNames.InstanceAsync(call, call.Value(instance), call.Mode(stale));
            var request = new ExplainInstanceRequest { Instance = name, Mode = call.Mode(stale) };
            var reply = await call.Read(options => call.Daemon.Components.ExplainInstanceAsync(request, options));
            if (call.Output.IsJson)
            {
                call.Output.Print(ToJson(reply));
                return;
            }

            Print(call, reply);
            await LastOutput.Print(call, reply.Instance);
        });
    }

    private static void Print(Call call, ExplainInstanceReply reply)
    {
        if (reply.Instance is { } instance)
        {
            call.Terminal.Out.WriteLine(Visible.Sanitize(ComponentFormatter.Line(call, instance)));
            PrintHistory(call, instance);
            if (instance.Reason.Length > 0)
            {
                call.Terminal.Out.WriteLine(Visible.Sanitize(instance.Reason));
            }
        }

        if (reply.Info is null)
        {
            Nodes(call, reply);
        }

        reply.Next.ToList().ForEach(line => call.Terminal.Out.WriteLine(Visible.Sanitize("next: " + line)));
        call.Output.Age(reply.Info);
    }

    private static void PrintHistory(Call call, Instance instance)
    {
        if (ComponentFormatter.SinceMs(instance) > 0)
        {
            call.Terminal.Out.WriteLine($"{instance.State} since {call.Output.Time(instance.SinceMs)}");
        }

        if (instance.Standby is { } standby)
        {
            var standbyState =
                standby.MomentMs == 0 ? "is not complete yet" : $"has the data of {call.Output.Time(standby.MomentMs)}";
            var standbyError = standby.Problem == "" ? "" : $": {standby.Problem}";
            call.Terminal.Out.WriteLine(Visible.Sanitize($"its standby on {standby.Node} {standbyState}{standbyError}"));
        }

        if (instance.Restarts is { } restarts)
        {
            var times = restarts.Count == 1 ? "once" : $"{restarts.Count} times";
            call.Terminal.Out.WriteLine(
                Visible.Sanitize(
                    $"it exited unexpectedly {times} within a day, last at {call.Output.Time(restarts.LastMs)}: {restarts.Last}"
                )
            );
        }
    }

    private static void Nodes(Call call, ExplainInstanceReply reply)
    {
        var table = new TextTable("NODE", "CHOSEN", "ELIGIBLE", "SCORE", "REASON");
        foreach (var node in reply.Nodes)
        {
            table.Row(
                node.Node,
                node.Taken ? "yes" : "",
                node.Possible ? "yes" : "no",
                node.Possible ? $"{node.Score}" : "",
                string.Join("; ", node.Reasons)
            );
        }

        table.Print(call.Terminal);
    }

    private static JsonObject ToJson(ExplainInstanceReply reply) =>
        new()
        {
            ["instance"] = reply.Instance is null ? null : ComponentJson.Instance(reply.Instance),
            ["nodes"] = JsonText.Array(reply.Nodes, node => new JsonObject
            {
                ["node"] = node.Node,
                ["taken"] = node.Taken,
                ["possible"] = node.Possible,
                ["score"] = node.Possible ? node.Score : null,
                ["reasons"] = JsonText.Array(node.Reasons, reason => JsonValue.Create(reason)),
            }),
            ["next"] = JsonText.Array(reply.Next, line => JsonValue.Create(line)),
            ["info"] = JsonViews.Info(reply.Info),
        };
}
