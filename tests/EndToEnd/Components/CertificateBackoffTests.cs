using System.Globalization;
using EndToEnd.Harness;
using EndToEnd.Network;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>The built-in certificate check, with lego and a test CA that refuses one name.</summary>
[Trait("Length", "Long")]
public sealed class CertificateBackoffTests(ITestOutputHelper output) : NetworkTest(output, nodes: 1)
{
    private const string Refused = "refused.example.com";

    private const string Authority = $$$"""
        cd "$0"
        openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem -subj /CN=ca -addext subjectAltName=IP:127.0.0.1 2>log
        echo '{"pebble": {"listenAddress": "127.0.0.1:14000", "certificate": "ca.pem", "privateKey": "ca.key",
          "domainBlocklist": ["{{{Refused}}}"]}}' >pebble.json
        PEBBLE_VA_NOSLEEP=1 PEBBLE_VA_ALWAYS_VALID=1 PEBBLE_WFE_NONCEREJECT=0 exec pebble -config pebble.json >log
        """;

    private string Folder => Directory.CreateDirectory(Nodes[0].PathOf("authority")).FullName;

    [NetworkFact("lego", "pebble")]
    public async Task A_refused_name_is_requested_ever_more_rarely_and_delays_no_other()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0));
        using var authority = Lab.Start(0, "sh", "-ec", Authority, Folder);
        try
        {
            await DeployAsync();
            Assert.Equal((Orders: 1, Failures: 1, Hours: 0), await CheckAsync());

            await SetBackoffAsync(failures: 4, hoursLeft: 0);
            Assert.Equal((Orders: 2, Failures: 5, Hours: 2), await CheckAsync());
            Assert.Equal((Orders: 2, Failures: 5, Hours: 2), await CheckAsync());

            (await Nodes[0].Cli("var", "set", $"https.hosts={Refused} shop.example.com")).Ok();
            Assert.Equal((Orders: 3, Failures: 5, Hours: 2), await CheckAsync());
            Assert.Matches(
                $"{Refused} refused .*not requested again.*\nshop.example.com ok [1-9]",
                await GetAsync("https.status")
            );

            await SetBackoffAsync(failures: 100, hoursLeft: 20, server: "https://localhost:1/another-authority");
            Assert.Equal((Orders: 4, Failures: 101, Hours: 24), await CheckAsync());

            await RequireCertificateWhileNameReturnsAsync();
        }
        finally
        {
            authority.Kill();
        }
    }

    /// <summary>A name leaves the previous certificate only after the current one covers it again.</summary>
    private async Task RequireCertificateWhileNameReturnsAsync()
    {
        await SetBackoffAsync(failures: 4, hoursLeft: 1, host: "shop.example.com");
        (await Nodes[0].Cli("var", "set", "https.hosts=shop.example.com blog.example.com")).Ok();
        await CheckAsync();
        Assert.Equal("shop.example.com", (await GetAsync("https.previous.hosts")).Trim());

        await SetBackoffAsync(failures: 4, hoursLeft: 0, host: "shop.example.com");
        (await Nodes[0].Cli("component", "trigger", "certificates", "--timeout", "90s")).Ok();

        var events = (await Nodes[0].Cli("event", "list")).Ok().Out;
        var afterInstall = events[events.LastIndexOf("cluster/https.pem", StringComparison.Ordinal)..];
        Assert.Contains("cluster/https.previous.hosts", afterInstall, StringComparison.Ordinal);
    }

    private async Task DeployAsync()
    {
        const string server = "https://127.0.0.1:14000/dir";
        await Until.Holds("the authority answers", () => Task.FromResult(Lab.TryRun(0, "curl", "-fsk", server).ExitCode == 0));
        string[] settings = ["email=ops@example.com", $"hosts={Refused}", $"server={server}", $"server_ca=@{Folder}/ca.pem"];
        (await Nodes[0].Cli(["var", "set", .. settings.Select(setting => $"https.{setting}")])).Ok();

        // Only the test starts the check.
        await ApplyAsync(
            BuiltIn
                .Https()
                .Split("\n---\n")[1]
                .Replace("17 * * * *", "0 0 29 2 *", StringComparison.Ordinal)
                .Replace("retries: 3", "retries: 0", StringComparison.Ordinal)
                .Replace("  EMAIL:", $"  PATH: {AppContext.BaseDirectory}:/usr/bin:/bin\n  EMAIL:", StringComparison.Ordinal)
        );
    }

    private async Task SetBackoffAsync(
        int failures,
        int hoursLeft,
        string server = "https://127.0.0.1:14000/dir",
        string host = Refused
    )
    {
        var next = DateTimeOffset.UtcNow.AddHours(hoursLeft).ToUnixTimeSeconds();
        (await Nodes[0].Cli("var", "set", $"https.backoff={host} {failures} {next} not_routed,{server} error")).Ok();
    }

    /// <summary>Runs the check. Returns the number of all orders so far, and the backoff of the refused name.</summary>
    private async Task<(int Orders, int Failures, int Hours)> CheckAsync()
    {
        var run = await Nodes[0].Cli("component", "trigger", "certificates", "--timeout", "90s");
        Output.WriteLine(run.Out + run.Error);
        Assert.Equal(1, run.ExitCode);
        var words = (await GetAsync("https.backoff")).Split(' ');
        var next = DateTimeOffset.FromUnixTimeSeconds(long.Parse(words[2], CultureInfo.InvariantCulture));
        var log = await File.ReadAllLinesAsync($"{Folder}/log");
        return (
            log.Count(line => line.Contains("POST /order-plz", StringComparison.Ordinal)),
            int.Parse(words[1], CultureInfo.InvariantCulture),
            (int)Math.Round((next - DateTimeOffset.UtcNow).TotalHours)
        );
    }

    private async Task<string> GetAsync(string key) => (await Nodes[0].Cli("var", "get", key)).Ok().Out;
}
