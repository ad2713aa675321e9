using System.Text.Json;
using EndToEnd.Components;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>S4: clients reach the replicas of examples/core by name, and the machine of a user's instance is cut off.</summary>
[Trait("Length", "Long")]
public sealed class UserReplicaRouteTests(ITestOutputHelper output) : NetworkTest(output, nodes: 3)
{
    private const string Password = "open-sesame";

    private readonly List<(int Host, int Port)> _cores = [];

    private Node Asked => Nodes[_cores[1].Host];

    [NetworkFact("nginx", "openssl", "curl", "dig")]
    [Trait("requirement", "S4")]
    public async Task S4_dns_and_the_proxy_lead_to_the_replica_and_a_takeover_needs_a_machine_that_is_off()
    {
        await DeployAsync();
        (await Asked.Cli("user", "replicate", "ana", "--to", "core/1")).Ok();
        (await Asked.Cli("user", "replicate", "ben", "--to", "core/1", "--part", "sleep")).Refused(1, "diary");
        (await Asked.Cli("user", "replicate", "ben", "--to", "core/1", "--part", "health")).Ok();
        await WaitForOutputAsync(AddressOf(_cores[1].Host), () => Task.FromResult(Resolve("ana")));
        await WaitForOutputAsync(AddressOf(_cores[0].Host), () => Task.FromResult(Resolve("eva")));

        // Eva has no replica, so her own instance answers.
        await ApplyAsync(BuiltIn.Https());
        for (var proxy = 0; proxy < Stranger; proxy++)
        {
            await WaitForTypesAsync(proxy, "ana", "diary health");
            await WaitForTypesAsync(proxy, "ben", "health");
            await WaitForTypesAsync(proxy, "eva", "diary health");
            Assert.Contains("cannot write here", ByName(proxy, "ana", "-d", "{}"), StringComparison.Ordinal);
        }

        await CutOffAndTakeOverAsync();
    }

    private async Task CutOffAndTakeOverAsync()
    {
        var (host, source) = (_cores[0].Host, Nodes[_cores[0].Host]);
        Enumerable.Range(0, Stranger).Where(other => other != host).ToList().ForEach(other => Lab.Network.CutBoth(host, other));
        await UntilAlertAsync(Asked, "node_dead");
        await WaitForTypesAsync(_cores[1].Host, "ana", "diary health");

        // The instance still confirms writes, so the replica must not.
        Assert.Equal("201", Write(0, "ana", "late"));
        (await Asked.Cli("user", "move", "ana", "--accept-loss")).Refused(5, "--machine-off");
        Assert.Equal("503", Write(1, "ana", "early"));

        NodeProcesses.KillAll(source);
        var takeover = (await Asked.Cli("user", "move", "ana", "--accept-loss", "--machine-off")).Ok();
        Assert.Contains("The writes of ana after", takeover.Out + takeover.Error, StringComparison.Ordinal);
        Assert.Equal("201", Write(1, "ana", "new"));

        // The machine boots while it is still cut off, and believes that it has the user.
        await source.StartAsync();
        await UntilAlertAsync(source, "disk_unverified");
        await UntilAlertAsync(source, "no_leader");
        Assert.Empty(NodeProcesses.Components(source, "core/0"));

        Lab.Network.Heal();
        await WaitForTypesAsync(host, "eva", "diary health");
        Assert.Equal("404", Write(0, "ana", "gone"));
        await WaitForTypesAsync(host, "ana", "diary health new");
    }

    private async Task DeployAsync()
    {
        await Nodes.FormAsync([.. Enumerable.Range(0, Stranger).Select(WithDns)]);
        var first = Nodes[0];
        File.SetUnixFileMode(Path.GetFullPath(first.PathOf("..")), (UnixFileMode)0b111_101_101);
        const string certificate =
            "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=site -keyout /dev/stdout 2>/dev/null | cat";
        await File.WriteAllTextAsync(first.PathOf("https.pem"), Shell.Run("sh", "-c", certificate));
        (await first.Cli("var", "set", "https.email=ops@example.com", $"example.password={Password}")).Ok();
        (await first.Cli("var", "set", "--secret", $"https.pem=@{first.PathOf("https.pem")}")).Ok();
        (await first.Cli("component", "apply", ExampleTests.Example("core"), "--yes", "--timeout", "90s")).Ok();
        _cores.AddRange((await InstancesAsync("core")).Select(instance => (HostOf(instance.Node), instance.Ports["http"])));
        foreach (var user in new[] { "ana", "ben", "eva" })
        {
            (await first.Cli("user", "add", user, "--to", "core/0")).Ok();
            Curl("-X", "PUT", UrlOf(0, user));
            Assert.Equal(("201", "201"), (Write(0, user, "diary"), Write(0, user, "health")));
        }

        Habitat WithDns(int host) =>
            Lab.HabitatOf(host) with
            {
                Environment = new Dictionary<string, string> { ["PRYVD_DNS"] = $"{AddressOf(host)}:53" },
            };
    }

    private static Task<TimeSpan> UntilAlertAsync(Node node, string code) =>
        Until.Holds(
            $"{node.Name} has the alert {code}",
            async () => (await node.CliJson("status")).Out.Contains(code, StringComparison.Ordinal),
            Timeout
        );

    private Task WaitForTypesAsync(int proxy, string user, string types) => WaitForOutputAsync(types, () =>
        {
            var answer = ByName(proxy, user);
            return Task.FromResult(answer.StartsWith('[') ? TypesOf(answer) : answer);
        });

    private static string TypesOf(string events) =>
        string.Join(' ', JsonElement.Parse(events).EnumerateArray().Select(item => item.GetProperty("body").GetProperty("type")));

    private string Resolve(string user) =>
        Lab.TryRun(Stranger, "dig", "+short", "+tries=1", $"@{AddressOf(0)}", $"{user}.read.core.example").Text;

    private string ByName(int proxy, string user, params string[] more) =>
        Curl([.. more, "--connect-to", $"::{AddressOf(proxy)}:", $"https://{user}.read.core.example/users/{user}/events"]);

    /// <summary>Sends an event directly to an instance, and returns the status.</summary>
    private string Write(int ordinal, string user, string type) =>
        Curl("-o", "/dev/null", "-w", "%{http_code}", "-d", $$"""{"type":"{{type}}"}""", $"{UrlOf(ordinal, user)}/events");

    private string UrlOf(int ordinal, string user) =>
        $"http://{AddressOf(_cores[ordinal].Host)}:{_cores[ordinal].Port}/users/{user}";

    private string Curl(params string[] arguments) =>
        Lab.TryRun(Stranger, ["curl", "-skm", "20", "--noproxy", "*", "--oauth2-bearer", Password, .. arguments]).Text.Trim();
}
