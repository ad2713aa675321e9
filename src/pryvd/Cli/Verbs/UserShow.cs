using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class UserShow
{
    public static Verb Create(GlobalOptions globals)
    {
        var (name, component) = (UserArguments.Name(), UserArguments.Component());
        component.Description = "Only this component [default: all]";
        return new Verb(
            "show",
            "Show which instance stores a user's data, from this node's local state; no leader is needed",
            "pryvd user show ana@example.com"
        )
        {
            name,
            component,
        }.WithAction(globals, async call =>
        {
            var reply = await call.Read(options =>
                call.Daemon.Users.GetUserAsync(
                    new GetUserRequest
                    {
                        Name = call.Value(name),
                        Component = UserArguments.ComponentOf(call, component),
                        DateReplicas = true,
                    },
                    options
                )
            );
            var table = new TextTable("USER", "INSTANCE", "NODE", "ADDRESS", "PORTS", "HEALTHY", "JOB", "COPY OF", "AGE");
            var nowMs = call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds();
            foreach (var home in reply.Homes)
            {
                table.Row([.. Cells(home), home.Job == 0 ? "" : $"{home.Job}", "", ""]);
                foreach (var copy in home.Replicas)
                {
                    var age = copy.DataMs > 0 ? Model.Age.Format(Math.Max(0, nowMs - copy.DataMs)) : "unknown";
                    table.Row([.. Cells(copy), "", copy.Part.Length > 0 ? copy.Part : "all", age]);
                }
            }

            call.Output.Print(
                new JsonObject { ["homes"] = JsonText.Array(reply.Homes, ToJson), ["info"] = JsonViews.Info(reply.Info) },
                table,
                ""
            );
        });
    }

    private static string[] Cells(UserHome home) =>
        [home.User.Name, home.User.Instance, home.Node, home.Address, Ports(home), home.Healthy ? "yes" : "no"];

    private static string Ports(UserHome home) =>
        string.Join(",", home.Ports.OrderBy(port => port.Key, StringComparer.Ordinal).Select(port => $"{port.Key}={port.Value}"));

    private static JsonObject ToJson(UserHome home)
    {
        var json = UserList.ToJson(home.User);
        json["node"] = JsonText.OrNull(home.Node);
        json["address"] = JsonText.OrNull(home.Address);
        json["ports"] = new JsonObject(
            home.Ports.OrderBy(port => port.Key, StringComparer.Ordinal)
                .Select(port => KeyValuePair.Create(port.Key, (JsonNode?)port.Value))
        );
        json["healthy"] = home.Healthy;
        json["generation"] = home.Generation;
        json["job"] = home.Job == 0 ? null : home.Job;
        json["replicas"] = JsonText.Array(home.Replicas, ToJson);
        json["part"] = JsonText.OrNull(home.Part);
        json["data_time"] = home.DataMs > 0 ? Times.Rfc3339(home.DataMs) : null;
        return json;
    }
}
