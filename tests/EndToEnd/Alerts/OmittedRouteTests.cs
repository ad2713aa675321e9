using Xunit.Abstractions;

namespace EndToEnd.Alerts;

public sealed class OmittedRouteTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    [Fact]
    public async Task A_namespace_with_more_routes_than_a_proxy_can_take_is_reported_until_it_has_fewer()
    {
        await Nodes.Add().StartAsync();
        await Nodes.InitAsync();
        await RunAsync("namespace", "create", "qa", "--unconfined");

        await ApplyAsync($"{WithRoutes("a")}\n---\n{WithRoutes("b")}", "--namespace", "qa", "--detach");
        await AlertAsync("route_omitted", "namespace/qa");

        await RunAsync("component", "delete", "_qa_b", "--yes");
        await EndsAsync("route_omitted");
    }

    private static string WithRoutes(string name)
    {
        var routes = Enumerable.Range(0, 500).Select(number => $"{name}{number}.example: http");
        return $"component: {name}\n{Idle}\ncount: 0\nports: {{ http: auto }}\nroutes: {{ {string.Join(", ", routes)} }}";
    }
}
