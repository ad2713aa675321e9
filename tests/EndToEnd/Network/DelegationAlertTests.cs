using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Network;

[Trait("Category", "Net")]
[Trait("Length", "Long")]
public sealed class DelegationAlertTests(ITestOutputHelper output) : DelegationTest(output)
{
    [LabFact("ip", "nft", "nginx", "curl", "python3", "gdnsd", "unbound", "named", "dig")]
    public async Task A_missing_delegation_raises_an_alert_and_a_removed_node_names_its_records()
    {
        await StartSiteAsync();
        var records = await EnableAsync();
        await Until.Holds(
            "the leader notices that the name does not resolve",
            async () => (await Nodes[0].Cli("dns", "status")).Error.Contains("does not resolve", StringComparison.Ordinal),
            TimeSpan.FromMinutes(4),
            TimeSpan.FromSeconds(5)
        );
        await AlertAsync("delegation_broken");
        await DelegateAsync(records);
        await EndsAsync("delegation_broken");

        var removal = await Nodes[0].Cli("node", "decommission", "n3", "--yes");
        var record = records.Single(record => record.EndsWith(Addresses[2], StringComparison.Ordinal));
        Assert.Contains($"delete {record}", removal.Error, StringComparison.Ordinal);

        Assert.Contains(Addresses[1], await RunAsync("dns", "disable", "--yes"), StringComparison.Ordinal);
        Assert.Contains("connection refused", Dig($"@{Addresses[1]}", Zone), StringComparison.Ordinal);
    }
}
