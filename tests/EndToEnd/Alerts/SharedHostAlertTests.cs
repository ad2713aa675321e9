using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Alerts;

public sealed class SharedHostAlertTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    [Fact]
    public async Task A_deployed_route_stays_with_an_alert_when_its_file_stops_sharing_it()
    {
        await Nodes.FormAsync(Habitat.Plain);
        await ApplyAsync(WithRoute("blue", isShared: true));
        await ApplyAsync(WithRoute("green", isShared: true));

        await ApplyAsync(WithRoute("green", isShared: false));

        Assert.Contains("shop.example", (await AlertAsync("host_shared")).Text, StringComparison.Ordinal);
    }

    private static string WithRoute(string name, bool isShared) =>
        Component(
            name,
            $"{Idle}\ncount: 0\nports: {{ web: auto }}\nroutes: {{ shop.example: {{ port: web, shared: {(isShared ? "true" : "false")} }} }}"
        );
}
