using Xunit.Abstractions;

namespace EndToEnd.Alerts;

public sealed class MissingProtectionTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    [Fact]
    public async Task Each_missing_protection_is_reported_until_it_exists_or_is_accepted()
    {
        await Nodes.FormThreeAsync();
        await RunAsync(["var", "set", .. PatientSettings]);
        await StartComponentsAsync(
            Component("blog", $"{Idle}\nports: {{ http: auto }}\nroutes: {{ blog.example: http }}"),
            Component("shop", $"{Idle}\nstandby: 1m"),
            Component("proxy", $"{Idle}\ncount: 2\nhome: anywhere")
        );

        await AlertAsync("no_second_copy", "component/blog");
        await ApplyAsync(Component("blog", $"{Idle}\nports: {{ http: auto }}\nroutes: {{ blog.example: http }}\nstandby: none"));
        await EndsAsync("no_second_copy");

        await AlertAsync("no_receiver");
        (await Nodes[0].Cli("notify", "add", "ops@example.com")).Refused(2, "Mail needs a server");
        await RunAsync("notify", "add", "ops@example.com", "--smtp", "127.0.0.1:1");
        (await Nodes[0].Cli("notify", "add", "ann@example.com", "--smtp", "127.0.0.1:1")).Refused(5, "already a receiver");
        await EndsAsync("no_receiver");

        await AlertAsync("no_backups");
        await AlertAsync("no_host_failover");
        (await Nodes[0].Cli("alert", "accept", "node_dead")).Refused(2, "cannot be accepted");
        await RunAsync("alert", "accept", "no_backups");
        await RunAsync("alert", "accept", "no_host_failover");
        await EndsAsync("no_backups");
        await EndsAsync("no_host_failover");

        await RunAsync("alert", "accept", "no_backups", "--undo");
        await AlertAsync("no_backups");
        await EndsAsync("no_host_failover");
    }
}
